/** The settings of the replicated store, including its TLS. */
package io.herald.persistence.replicated.settings;
