/** The scenarios of client-visible behavior, and the suite that runs them against each store. */
package io.herald.multijvm.suite;
