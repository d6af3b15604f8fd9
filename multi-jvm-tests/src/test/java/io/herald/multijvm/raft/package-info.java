/**
 * A model of Ratis and its adapter for the simulation. It copies the behavior of Ratis, including
 * the surprises, and writes the same files. {@code RaftContract} runs against both.
 */
package io.herald.multijvm.raft;
