/** Keeps the deduplication keys of a partition in the store, and within their memory budgets. */
package io.herald.broker.dedup;
