package io.herald.broker.limit;

import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Decides which publishers are below their fair share of a common rate limit (processor sharing).
 * The <em>cost</em> of a publish is the time in milliseconds that it would take at the full rate.
 * The cost is added to the publisher's <em>debt</em>. All debts shrink at the same speed as time
 * passes, so the rate that one publisher leaves unused goes to the others. The allowed debt falls
 * as more publishers are in debt, so clients gain nothing in total by using many publisher names.
 */
final class FairShare {
  /** A publish is oversized if it takes longer than this at its publisher's share of the rate. */
  private static final double OVERSIZED_MILLIS = 10_000;

  /** How many publishers at a time may be above their share because of an oversized publish. */
  private static final int OVERSIZED_MAX = 8;

  /** How many new publishers at a time get a separate account. The rest use a common account. */
  private static final int NEW_NAMES_MAX = 8;

  /** One publisher's use of the rate limit. Its timestamps use the virtual clock {@code repaid}. */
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

  /** The virtual clock. It runs slower than real time while several publishers share the rate. */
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

  /** Returns {@code known} if it belongs to this rate limit, and otherwise a new account. */
  Account open(Account known) {
    return known != null && known.owner == this ? known : new Account(this);
  }

  /** Sets the part of the limit that this node may use: above 0, and at most 1. */
  void speed(double part) {
    speed = part;
  }

  /** Reduces all debts equally for the elapsed time. Call this before checking a publish. */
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
   * The estimated time until a publish is within its publisher's share of the rate; 0 = now.
   *
   * @param own null if there is no memory to track this publisher separately
   */
  long millisUntil(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    double missing =
        debt(account) - Math.max(0, share(account) * PublishLimiter.BURST_MILLIS - cost);
    return millisUntil(account, cost, missing);
  }

  /**
   * Like {@link #millisUntil}, for the second or a later part of a request that is published in
   * parts. The debt from earlier parts does not delay this part, unless this part makes the whole
   * request oversized.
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
      // Another publisher has just sent an oversized batch, so admit this one only if its publisher
      // has been idle for as long as the batch takes at its share of the rate. Otherwise, all
      // publishers could exceed the limit at once, each by a huge batch.
      unsaved = cost - (repaid - account.publishedAt);
    }
    return (long) Math.ceil(Math.max(0, Math.max(missing, unsaved)) / share(account));
  }

  /** How many milliseconds a publish of this size takes at its publisher's share of the rate. */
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
   * Forgets a publisher's usage beyond one burst; call it while the limit has tokens left.
   * Otherwise, the recorded usage would grow forever if one publisher uses up the message rate and
   * another the byte rate.
   */
  void forgive(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    if (debt(account) > PublishLimiter.BURST_MILLIS) {
      remove(account);
      account.repaidAt = repaid + PublishLimiter.BURST_MILLIS;
      add(account);
    }
  }

  /** The average number of publishers that competed for the rate in the last {@code millis}. */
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
