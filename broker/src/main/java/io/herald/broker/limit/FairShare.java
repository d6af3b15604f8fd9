package io.herald.broker.limit;

import java.util.Comparator;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * Decides which publishers are below their fair share of a limit that they have in common. Each
 * publish is a debt of its publisher, and the limit repays all debts at equal speed (processor
 * sharing). What one publisher leaves unused thus goes to the others, but its debt does not.
 *
 * <p>Costs and debts are in milliseconds of the whole limit. The total debt is bounded however many
 * names publishers use, because more debtors leave each of them a smaller allowance.
 */
final class FairShare {
  /** A publish is oversized if its publisher's share takes longer than this to repay it. */
  private static final double OVERSIZED_MILLIS = 10_000;

  /** The number of oversized publishes that may be repaid at the same time. */
  private static final int OVERSIZED_MAX = 8;

  /** The number of new names that get a share each. Further ones have one share together. */
  private static final int NEW_NAMES_MAX = 8;

  /** The state of one publisher. Positions are values of {@link FairShare#repaid}. */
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

  /** What a publisher that was always in debt would have repaid by now. */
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

  /** Returns the account if it belongs to this limit, and a new one otherwise or for null. */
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
   * @param own null if there is no room to track the publisher
   */
  long millisUntil(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    double missing =
        debt(account) - Math.max(0, share(account) * PublishLimiter.BURST_MILLIS - cost);
    return millisUntil(account, cost, missing);
  }

  /**
   * Like {@link #millisUntil}, for a later part of a request. It need not wait for the earlier
   * parts to be repaid, but counts as one publish with them if that makes it oversized.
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
      // It must have saved up, or every publisher could exceed the limit by a huge batch at once.
      unsaved = cost - (repaid - account.publishedAt);
    }
    return (long) Math.ceil(Math.max(0, Math.max(missing, unsaved)) / share(account));
  }

  /** How long the publisher's share takes to cover this cost. */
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
   * Reduces a debt to one burst, because the limit is not exhausted. Debts would otherwise grow
   * while one publisher uses up the messages and another the bytes.
   */
  void forgive(Account own, boolean isNew, double cost) {
    Account account = payer(own, isNew, cost);
    if (debt(account) > PublishLimiter.BURST_MILLIS) {
      remove(account);
      account.repaidAt = repaid + PublishLimiter.BURST_MILLIS;
      add(account);
    }
  }

  /** The average number of debtors since the previous call, which was this long ago. */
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
