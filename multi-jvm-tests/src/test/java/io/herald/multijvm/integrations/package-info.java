/**
 * Tests of client libraries, examples and pipes, with the third-party systems that they connect.
 */
package io.herald.multijvm.integrations;
