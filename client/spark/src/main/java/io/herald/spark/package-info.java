/** Apache Spark integration: the {@link io.herald.spark.NsqDataSource nsq} data source. */
package io.herald.spark;
