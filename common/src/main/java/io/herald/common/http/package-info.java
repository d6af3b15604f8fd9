/** Code that all of Herald's HTTP clients share. */
package io.herald.common.http;
