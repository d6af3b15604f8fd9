/**
 * The contract between a partition and its features, each of which has its own package. {@code
 * PartitionParts} lists the features, and no other class of the partition names one.
 */
package io.herald.broker.part;
