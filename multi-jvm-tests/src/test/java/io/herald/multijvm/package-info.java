/**
 * Tests of whole nodes. {@link io.herald.multijvm.harness.BrokerProcess} starts a node in a
 * separate process, and {@link io.herald.multijvm.harness.SharedBroker} shares one among tests.
 * {@link io.herald.testkit.NsqConnection} and {@link io.herald.multijvm.harness.HttpProbe} are the
 * clients.
 *
 * <p>With {@code -Dherald.nsqd=/path/to/nsqd}, all tests not marked {@link
 * io.herald.multijvm.harness.HeraldOnly} run against a real nsqd and the nsqlookupd in the same
 * directory. This validates the tests themselves, and is not part of the build.
 */
package io.herald.multijvm;
