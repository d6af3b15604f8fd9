/** Keeps the markers with which a publisher cancels or replaces deferred messages by key. */
package io.herald.broker.reminder;
