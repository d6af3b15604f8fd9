/**
 * Property tests of parsers, which also run under the coverage-guided fuzzer Jazzer. The modules
 * {@code common} and {@code protocol} cannot depend on the test kit, so their targets are in other
 * modules, most of them among the tests of this package.
 */
package io.herald.testkit.fuzz;
