/** Tests of a node under load or short of memory, files or CPU time. */
package io.herald.multijvm.limits;
