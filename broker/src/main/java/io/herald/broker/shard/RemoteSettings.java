package io.herald.broker.shard;

import com.typesafe.config.Config;
import java.time.Duration;

/**
 * Limits for communicating with partitions on other nodes; see reference.conf.
 *
 * @param lateAnswers time to wait for late replies from a node that may be dead
 * @param windowBytesMin the bytes of appends that may always be in flight to a partition
 * @param windowCount maximum number of in-flight appends per partition
 * @param subscribeRetry the retry interval for an unconfirmed subscription
 */
record RemoteSettings(
    Duration lateAnswers, long windowBytesMin, int windowCount, Duration subscribeRetry) {

  static RemoteSettings of(Config system) {
    Config remote = system.getConfig("herald.remote");
    return new RemoteSettings(
        remote.getDuration("late-answers"),
        remote.getBytes("append-window-bytes-min"),
        remote.getInt("append-window-count"),
        remote.getDuration("subscribe-retry"));
  }
}
