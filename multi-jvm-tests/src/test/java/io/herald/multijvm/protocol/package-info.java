/**
 * Tests of one node's TCP and HTTP protocols, including TLS, authentication and malformed input.
 */
package io.herald.multijvm.protocol;
