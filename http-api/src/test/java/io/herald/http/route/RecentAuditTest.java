package io.herald.http.route;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.http.route.RecentAudit.Content;
import io.herald.http.route.RecentAudit.Copy;
import io.herald.http.route.RecentAudit.Entry;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class RecentAuditTest {
  private static Entry entry(int second, int result) {
    return new Entry(Instant.ofEpochSecond(second), "", "POST /x", "", "", "", "", "::1", result);
  }

  @Test
  void neitherRejectionsNorOtherNodesEvictAChange() {
    RecentAudit recent = new RecentAudit();
    recent.add(entry(0, 200));
    recent.add(new Copy("b:1", entry(0, 200)));
    for (int second = 1; second <= 1000; second++) {
      recent.add(entry(second, 401));
      recent.add(new Copy("c:1", entry(second, 403)));
    }

    Content content = recent.newest(RecentAudit.ENTRIES_MAX);

    assertThat(content.changes()).hasSize(201).endsWith(entry(0, 200));
    assertThat(content.others()).hasSize(201).endsWith(new Copy("b:1", entry(0, 200)));
  }

  @Test
  void afterARestartTheOldestEntryIsEvictedFirst() {
    RecentAudit before = new RecentAudit();
    for (int second = 0; second < RecentAudit.CHANGES_MAX; second++) {
      before.add(entry(second, 200));
    }
    RecentAudit after = new RecentAudit();
    after.restore(before.newest(RecentAudit.ENTRIES_MAX));

    after.add(entry(999, 200));

    assertThat(after.newest(RecentAudit.ENTRIES_MAX).changes())
        .startsWith(entry(999, 200), entry(RecentAudit.CHANGES_MAX - 1, 200))
        .endsWith(entry(1, 200));
  }
}
