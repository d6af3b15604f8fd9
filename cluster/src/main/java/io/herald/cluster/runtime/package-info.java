/**
 * What all parts of a running node share: its clock, threads and memory budgets. In the simulation,
 * each node has separate instances of these (docs/design/testing.md).
 */
package io.herald.cluster.runtime;
