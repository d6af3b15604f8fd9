package io.herald.broker.delivery;

/**
 * How close a consumer is to the node, based on the zone and region that each has declared. Closer
 * consumers get messages first.
 */
public enum Proximity {
  /** In the same zone. Applies to all consumers if the node has not declared its location. */
  ZONE,
  REGION,
  ELSEWHERE;

  /** Compares a consumer's location with the node's. Empty names mean unknown. */
  public static Proximity of(
      String zone, String region, String consumerZone, String consumerRegion) {
    if (zone.isEmpty() ? region.isEmpty() : zone.equals(consumerZone)) {
      return ZONE;
    }
    return !region.isEmpty() && region.equals(consumerRegion) ? REGION : ELSEWHERE;
  }
}
