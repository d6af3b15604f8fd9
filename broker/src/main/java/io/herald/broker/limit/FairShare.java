package io.herald.broker.limit;

import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Decides which publishers are below their fair share of a common rate limit. Each publish adds its
 * cost to its publisher's debt, and the limit's rate pays off all debts at equal speed (processor
 * sharing). The capacity that one publisher leaves unused thus goes to the others, but one
 * publisher's debt is never charged to another.
 *
 * <p>Costs and debts are measured in the milliseconds that the whole limit needs to cover them. The
 * total debt is bounded however many names publishers use, because the more publishers are in debt,
 * the less each may owe.
 */
final class FairShare {
  /**
   * A publish counts as oversized if its publisher would need longer than this to send that much at
   * its fair share of the rate limit.
   */
  private static final double OVERSIZED_MILLIS = 10_000;

  /** How many publishers may be in debt for an oversized publish at the same time. */
  private static final int OVERSIZED_MAX = 8;

  /**
   * How many newly seen publisher names get their own share of the rate limit at a time. Further
   * new names are charged to one common account.
   */
  private static final int NEW_NAMES_MAX = 8;

  /** The state of one publisher. Its times are virtual: values of {@link FairShare#repaid}. */
  static final class Account {
    private final FairShare owner;
    private final long number;
    private double repaidAt;
    private double publishedAt;
    private boolean isOversized;
    private boolean isNew;

    private Account(FairShare owner) {
      this.owner = owner;
      this.number = owner.accounts++;
      this.publishedAt = owner.repaid;
    }
  }

  private static final Comparator<Account> SMALLEST_DEBT_FIRST =
      Comparator.<Account>comparingDouble(account -> account.repaidAt)
          .thenComparingLong(account -> account.number);

  private final NavigableSet<Account> debtors = new TreeSet<>(SMALLEST_DEBT_FIRST);
  private final Account common;

  /**
   * Virtual time: the total that a publisher would have repaid by now if it were always in debt.
   */
  private double repaid;

  private double speed = 1;
  private long updatedMillis;
  private long accounts;
  private int oversized;
  private int newNames;
  private double debtorMillis;

  FairShare(long now) {
    updatedMillis = now;
    common = new Account(this);
  }

  /**
   * Returns the given account if it belongs to this limit; otherwise, or if null, a new account.
   */
  Account open(Account known) {
    return known != null && known.owner == this ? known : new Account(this);
  }

  /** Sets the part of the limit that this node may use: above 0, and at most 1. */
  void speed(double part) {
    speed = part;
  }

  /** Repays debts for the time that has passed. Call it before the other methods. */
  void advance(long now) {
    double left = (now - updatedMillis) * speed;
    updatedMillis = now;
    while (left > 0 && !debtors.isEmpty()) {
      Account first = debtors.first();
      int count = debtors.size();
      double needed = debt(first) * count;
      debtorMillis += count * Math.min(left, needed) / speed;
      repaid = needed <= left ? first.repaidAt : repaid + left / count;
      left -= needed;
      while (!debtors.isEmpty() && debt(debtors.first()) == 0) {
        remove(debtors.first());
      }
    }
    repaid += Math.max(0, left);
  }

  /**
   * The estimated time until a publish is within its publisher's share; 0 = now.
   *
   * @param own the publisher's account; null if there is no room to track the publisher
   */
  long millisUntil(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    double missing =
        debt(account) - Math.max(0, share(account) * PublishLimiter.BURST_MILLIS - cost);
    return millisUntil(account, cost, missing);
  }

  /**
   * Like {@link #millisUntil}, for a later part of a request that is published in parts. The part
   * does not wait until the earlier parts' debt is repaid. However, that debt is added to its cost
   * to decide whether the request is oversized.
   */
  long millisUntilRest(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    return account.isOversized && debt(account) > 0
        ? 0
        : millisUntil(account, debt(account) + cost, 0);
  }

  private long millisUntil(Account account, double cost, double missing) {
    double unsaved = 0;
    if (isOversized(account, cost) && oversized > 0) {
      if (oversized >= OVERSIZED_MAX) {
        return Long.MAX_VALUE;
      }
      // While another oversized publish is being repaid, admit this one only if its publisher has
      // been idle long enough to earn the cost in advance. Otherwise, all publishers could
      // exceed the limit at once, each by a huge batch.
      unsaved = cost - (repaid - account.publishedAt);
    }
    return (long) Math.ceil(Math.max(0, Math.max(missing, unsaved)) / share(account));
  }

  /** The milliseconds that the publisher needs to earn this cost at its fair share of the rate. */
  long turnMillis(Account own, double cost) {
    return (long) (cost / share(own == null ? common : own));
  }

  /** Charges a publish that has been allowed. */
  void use(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    boolean isOversized = isOversized(account, debt(account) + cost);
    remove(account);
    account.repaidAt = Math.max(Math.nextUp(repaid), repaid + debt(account) + cost);
    account.publishedAt = repaid;
    account.isOversized = isOversized;
    account.isNew = isNew;
    add(account);
  }

  /**
   * Caps a publisher's debt at one burst; called while the rate limit is not exhausted. Otherwise,
   * debts would keep growing while one publisher uses up the message rate and another the byte
   * rate.
   */
  void forgive(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    if (debt(account) > PublishLimiter.BURST_MILLIS) {
      remove(account);
      account.repaidAt = repaid + PublishLimiter.BURST_MILLIS;
      add(account);
    }
  }

  /** The average number of publishers in debt since the previous call, {@code millis} ago. */
  double takeDebtors(long millis) {
    double average = debtorMillis / millis;
    debtorMillis = 0;
    return average;
  }

  private Account payer(Account own, boolean isNew, double cost) {
    if (own == null) {
      return common;
    }
    boolean isOneTooMany = isNew && newNames >= NEW_NAMES_MAX && debt(own) == 0;
    return isOneTooMany && !isOversized(own, cost) ? common : own;
  }

  private double debt(Account account) {
    return Math.max(0, account.repaidAt - repaid);
  }

  private double share(Account account) {
    return speed / (debtors.size() + (debt(account) > 0 ? 0 : 1));
  }

  private boolean isOversized(Account account, double cost) {
    return cost >= share(account) * OVERSIZED_MILLIS;
  }

  private void add(Account account) {
    debtors.add(account);
    oversized += account.isOversized ? 1 : 0;
    newNames += account.isNew ? 1 : 0;
  }

  private void remove(Account account) {
    if (debtors.remove(account)) {
      oversized -= account.isOversized ? 1 : 0;
      newNames -= account.isNew ? 1 : 0;
    }
  }
}
