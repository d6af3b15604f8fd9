/** File system queries that the broker and the tools share. */
package io.herald.common.file;
