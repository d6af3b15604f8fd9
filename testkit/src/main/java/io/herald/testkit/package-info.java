/**
 * Utilities for tests and load generators: a low-level NSQ connection that can send invalid input,
 * and polling helpers.
 */
package io.herald.testkit;
