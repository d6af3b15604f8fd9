package io.herald.multijvm.harness;

import com.microsoft.playwright.BrowserContext;
import com.microsoft.playwright.BrowserType;
import com.microsoft.playwright.Page;
import com.microsoft.playwright.Playwright;
import com.microsoft.playwright.assertions.PlaywrightAssertions;
import io.herald.testkit.Await;
import io.herald.testkit.Programs;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Assumptions;

/** The local Chromium in headless mode. Tests that need it are skipped if it is not installed. */
public final class Browser implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofSeconds(20);

  /**
   * Chromium aborts its pending requests when any network interface of the machine changes, as it
   * does when a fault test starts beside it. A page that lacks a script stays blank.
   */
  private static final String RELOAD_IF_A_FILE_FAILS =
      "addEventListener('error', it => it.target.matches?.('script, link[rel=stylesheet]') && location.reload(), true)";

  private final Playwright playwright;
  private final com.microsoft.playwright.Browser browser;
  private final List<String> complaints = new CopyOnWriteArrayList<>();

  private Browser(Path program) {
    playwright =
        Playwright.create(
            new Playwright.CreateOptions().setEnv(Map.of("PLAYWRIGHT_SKIP_BROWSER_DOWNLOAD", "1")));
    browser =
        playwright.chromium().launch(new BrowserType.LaunchOptions().setExecutablePath(program));
  }

  public static Browser start() {
    Optional<Path> program = find();
    Assumptions.assumeTrue(
        program.isPresent(), "no browser: install chromium, or name one with -Dherald.browser");
    return new Browser(program.get());
  }

  private static Optional<Path> find() {
    String given = System.getProperty("herald.browser", "");
    if (!given.isEmpty()) {
      return Optional.of(Path.of(given));
    }
    return Programs.find("chromium", "chromium-browser", "google-chrome");
  }

  /** Opens a console page in a fresh session without cookies, and closes the previous page. */
  public Page open(InetSocketAddress console, String path) {
    browser.contexts().forEach(BrowserContext::close); // it would keep polling its node
    BrowserContext person = browser.newContext();
    double timeout = Await.scaled(LIMIT).toMillis();
    person.setDefaultTimeout(timeout);
    PlaywrightAssertions.setDefaultAssertionTimeout(timeout);
    person.addInitScript(RELOAD_IF_A_FILE_FAILS);
    Page page = person.newPage();
    page.onPageError(complaints::add);
    page.onConsoleMessage(
        message -> {
          boolean isRejection = message.text().startsWith("Failed to load resource");
          if (message.type().equals("error") && !isRejection) {
            complaints.add(message.text());
          }
        });
    page.navigate("http://" + console.getHostString() + ":" + console.getPort() + "/" + path);
    return page;
  }

  /** Script errors and Content Security Policy violations. */
  public List<String> complaints() {
    return List.copyOf(complaints);
  }

  @Override
  public void close() {
    playwright.close();
  }
}
