/** Tests of metrics, alerts, the console and the Helm chart. */
package io.herald.multijvm.operations;
