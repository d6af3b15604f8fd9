package io.herald.multijvm.operations;

import com.microsoft.playwright.Locator;
import com.microsoft.playwright.Page;
import com.microsoft.playwright.Page.GetByRoleOptions;
import com.microsoft.playwright.options.AriaRole;

/** Finds the elements of a console page. */
final class ConsoleLocators {
  private ConsoleLocators() {}

  static Locator button(Page page, String name) {
    return page.getByRole(AriaRole.BUTTON, new GetByRoleOptions().setName(name).setExact(true));
  }

  static Locator link(Page page, String name) {
    return page.getByRole(AriaRole.LINK, new GetByRoleOptions().setName(name).setExact(true));
  }

  /** The input with exactly this label. */
  static Locator field(Page page, String label) {
    return page.getByLabel(label, new Page.GetByLabelOptions().setExact(true));
  }

  /** The button that submits the open dialog. */
  static Locator submit(Page page) {
    return page.locator("dialog button.go");
  }

  /** The number above the graphs that has this caption. */
  static Locator statistic(Page page, String caption) {
    return page.locator("dl.stats div:has(dt:text-is('" + caption + "')) dd");
  }
}
