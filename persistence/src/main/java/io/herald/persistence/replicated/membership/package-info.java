/**
 * Who the members are, and which of them holds which group. Rules and records without clocks,
 * threads or Ratis types.
 */
package io.herald.persistence.replicated.membership;
