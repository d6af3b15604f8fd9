/**
 * A broker for application tests: {@link io.herald.junit.NsqBroker} starts it, and {@link
 * io.herald.junit.TestBroker} provides its addresses.
 */
package io.herald.junit;
