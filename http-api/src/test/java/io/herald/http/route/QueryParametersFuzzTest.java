package io.herald.http.route;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.response.HttpError;
import io.herald.testkit.fuzz.FuzzTarget;
import java.net.URLEncoder;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/** A query is rejected, or all lookups agree and survive encoding. Any query can be logged. */
class QueryParametersFuzzTest extends FuzzTarget {
  @Override
  protected List<byte[]> samples() {
    return utf8(
        "topic=a+b&topic=%C3%A9&&flag&=x&key=a=b", "id=000015c579c3f000&receipt=secret&wait=20s");
  }

  @Override
  protected boolean check(byte[] input) {
    String raw = new String(input, UTF_8);
    assertThat(QueryParameters.masked(raw + "&receipt=unlogged")).doesNotEndWith("unlogged");
    QueryParameters query;
    try {
      query = QueryParameters.parse(raw);
    } catch (HttpError malformed) {
      return false;
    }
    StringJoiner encoded = new StringJoiner("&");
    Map<String, String> values = query.toMap();
    values.forEach(
        (key, value) -> {
          assertThat(query.find(key)).contains(value);
          assertThat(query.all(key).get(0)).isEqualTo(value);
          encoded.add(URLEncoder.encode(key, UTF_8) + "=" + URLEncoder.encode(value, UTF_8));
        });
    assertThat(QueryParameters.parse(encoded.toString()).toMap()).isEqualTo(values);
    return true;
  }
}
