/**
 * Akka Streams integration for producers and consumers. Requires {@code akka-stream} on the class
 * path.
 */
package io.herald.client.akka;
