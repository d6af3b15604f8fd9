/**
 * Netty event loops that are also the executors of Akka dispatchers.
 *
 * <p>Loop 0 runs {@code akka.actor.default-dispatcher}. A loop runs tasks for at most 2 ms before
 * it polls its sockets, and flushes output once per iteration. {@link
 * io.herald.broker.loop.FairScheduler} divides its time among topics. Nothing may block a loop. The
 * one deliberate exception is the write to the page cache with {@code process} durability.
 */
package io.herald.broker.loop;
