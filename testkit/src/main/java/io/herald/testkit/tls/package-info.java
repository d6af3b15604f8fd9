/** Certificates generated on demand for testing, never for production. */
package io.herald.testkit.tls;
