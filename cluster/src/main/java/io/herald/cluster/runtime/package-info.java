/**
 * What all parts of a running node share: its clock, threads and memory budgets. The simulation
 * gives each of its nodes its own (decision 76).
 */
package io.herald.cluster.runtime;
