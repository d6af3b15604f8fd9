package io.herald.spark;

import java.util.concurrent.TimeUnit;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/**
 * A job as a user would run it with spark-submit. A test runs it in a separate process and kills
 * it.
 */
final class SparkJob {
  private SparkJob() {}

  /** {@code copy NODE BROKER FROM TO CHECKPOINT} or {@code sum NODE TOPIC}. */
  public static void main(String[] words) throws Exception {
    try (SparkSession spark =
        SparkSession.builder()
            .master("local[2]")
            .config("spark.ui.enabled", "false")
            .config("spark.sql.shuffle.partitions", "2")
            .getOrCreate()) {
      if (words[0].equals("copy")) {
        spark
            .readStream()
            .format("nsq")
            .option("node", words[1])
            .option("topic", words[3])
            .option("from", "beginning")
            .option("rowsPerTrigger", "10000")
            .option("channel", "spark")
            .load()
            .select("value", "headers")
            .writeStream()
            .format("nsq")
            .option("brokers", words[2])
            .option("topic", words[4])
            .option("checkpointLocation", words[5])
            .trigger(Trigger.ProcessingTime(100, TimeUnit.MILLISECONDS))
            .start()
            .awaitTermination();
      } else {
        Dataset<Row> all =
            spark.read().format("nsq").option("node", words[1]).option("topic", words[2]).load();
        Row sums =
            all.selectExpr("cast(string(value) as long) n", "headers['half'] half")
                .selectExpr("count(*)", "count(distinct n)", "sum(n)", "sum(int(half))")
                .first();
        System.out.println("SUMS " + sums.mkString(" "));
      }
    }
  }
}
