/** Tests of stored data: restarts, retention, replay, archives, full disks and frozen formats. */
package io.herald.multijvm.storage;
