// Human-readable numbers, sizes and times.

const WHOLE = new Intl.NumberFormat('en', {maximumFractionDigits: 0});
const SHORT = new Intl.NumberFormat('en', {maximumSignificantDigits: 3});
const MILLION = 1e6;

/** A count: exact below ten million, then in millions. */
export function count(n) {
  return n < 10 * MILLION ? WHOLE.format(n) : `${SHORT.format(n / MILLION)} M`;
}

/** A rate; a dash if it is not known yet. */
export function rate(n) {
  if (n < 0) return '–';
  return n === 0 ? '0/s' : `${n < 10 ? SHORT.format(Number(n.toFixed(1))) : count(n)}/s`;
}

/** A number of bytes in binary units. */
export function bytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let at = 0;
  while (n >= 1024 && at < units.length - 1) {
    n /= 1024;
    at++;
  }
  return `${SHORT.format(n)} ${units[at]}`;
}

/** A duration in its two largest units. */
export function duration(ms) {
  const parts = [['d', 86400e3], ['h', 3600e3], ['min', 60e3], ['s', 1e3]];
  for (let i = 0; i < parts.length; i++) {
    const [unit, size] = parts[i];
    if (ms >= size) {
      const next = parts[i + 1];
      const rest = next ? Math.floor((ms % size) / next[1]) : 0;
      return `${Math.floor(ms / size)} ${unit}${rest ? ` ${rest} ${next[0]}` : ''}`;
    }
  }
  return `${SHORT.format(ms)} ms`;
}

/** How long ago a time in Unix milliseconds was; 0 means none. */
export const age = at => at ? duration(Math.max(0, Date.now() - at)) : '–';

/** The time of day, with the date unless it is today. */
export function moment(date) {
  const isToday = date.toDateString() === new Date().toDateString();
  const time = date.toLocaleTimeString([], {hour12: false});
  return isToday ? time : `${date.toLocaleDateString([], {day: 'numeric', month: 'short'})} ${time}`;
}

/** The value for a datetime-local input, in the user's time zone. */
export const local = date => new Date(date - date.getTimezoneOffset() * 60e3).toISOString().slice(0, 19);

/** "1 message", "2 messages". */
export function plural(n, thing) {
  return `${count(n)} ${thing}${n === 1 ? '' : 's'}`;
}

/** The name of the user's time zone. */
export const zone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** A time with its date and zone, which is the user's unless the browser knows the given one. */
export function exact(date, timeZone) {
  const style = {year: 'numeric', month: 'short', day: 'numeric', hour: '2-digit', minute: '2-digit', second: '2-digit', hourCycle: 'h23', timeZoneName: 'short'};
  try {
    return date.toLocaleString([], {...style, timeZone});
  } catch {
    return date.toLocaleString([], style);
  }
}

/** The last nanosecond of a time's second, so that a range includes the messages that are displayed with that second. */
export const endOfSecond = date => date.toISOString().replace(/\.\d+Z$/, '.999999999Z');
