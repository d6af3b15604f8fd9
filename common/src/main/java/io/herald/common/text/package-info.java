/** Text handling, including the Go notation that NSQ flags and files use. */
package io.herald.common.text;
