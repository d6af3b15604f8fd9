/**
 * The versions of what Herald stores and exchanges, and the error for a version that is too new.
 */
package io.herald.common.format;
