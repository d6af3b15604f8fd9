/** Background threads, and the failures that futures report. */
package io.herald.common.concurrent;
