/**
 * The adapter to Apache Ratis. Only this package and its subpackages use Ratis types, real time and
 * sockets. They never touch the store.
 */
package io.herald.persistence.replicated.ratis;
