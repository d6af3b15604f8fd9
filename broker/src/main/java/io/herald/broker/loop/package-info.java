/** Netty event loops that are also the executors of Akka dispatchers. */
package io.herald.broker.loop;
