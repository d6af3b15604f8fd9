/**
 * Questions about messages and channels, each a record with its answer in it: where a message is,
 * what a channel has waiting, what a search finds, how far channels lag, and whether their books
 * balance. They cost nothing until they are asked. Only {@link
 * io.herald.broker.inspect.CancelMessage} changes anything.
 */
package io.herald.broker.inspect;
