/** HTTP responses, errors, and the records that are serialized as JSON. */
package io.herald.http.response;
