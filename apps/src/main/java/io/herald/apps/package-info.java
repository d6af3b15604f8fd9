/**
 * The {@code herald} program. It parses arguments and prints; code that decides what happens to
 * data is in the modules below it.
 */
package io.herald.apps;
