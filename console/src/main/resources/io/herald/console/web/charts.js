// Graphs and sparklines.

import {html, nothing, svg} from './lib/lit-html/lit-html.js';
import {ref} from './lib/lit-html/directives/ref.js';
import {count, moment, rate} from './format.js';

/** Graphs show at least this many intervals, so that their time axis has labels. */
const INTERVALS_MIN = 12;

/** The index of the first interval to draw. It skips the time before a young node had any data. */
function firstShown(...series) {
  const length = Math.max(0, ...series.map(values => values.length));
  const firstKnown = Math.min(length, ...series.map(values => values.findIndex(value => value !== null)).filter(i => i >= 0));
  return Math.max(0, Math.min(firstKnown, length - INTERVALS_MIN));
}

/** A sparkline that fills the cell's height. */
export function spark(all) {
  if (!all || all.length < 2) return nothing;
  const values = all.slice(firstShown(all));
  const top = Math.max(...values, 1e-9);
  const step = 90 / (values.length - 1);
  const points = values.map((v, i) => v === null ? '' // a gap
    : `${(values[i - 1] ?? null) === null ? 'M' : 'L'}${(i * step).toFixed(1)},${(17 - 15 * v / top).toFixed(1)}`);
  return svg`<svg class="spark" viewBox="0 0 90 18" aria-hidden="true"><path d=${points.join('')}/></svg>`;
}

const SPANS = {hour: 'hour', day: 'day', weeks: 'two weeks'};

/** The graph time range from the page URL, with links to the other ranges. */
export function spans() {
  const query = new URLSearchParams(location.search);
  const chosen = SPANS[query.get('span')] ? query.get('span') : 'hour';
  return html`<span class="spans">Last ${Object.entries(SPANS).map(([span, name], i) => {
    query.set('span', span);
    return html`${i ? ' · ' : ''}<a href=${`${location.pathname}?${query}`} aria-current=${span === chosen ? 'true' : nothing}>${name}</a>`;
  })}</span>`;
}

const drawn = new WeakMap();
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () =>
  document.querySelectorAll('.chart').forEach(element => drawn.get(element)?.redraw()));

/**
 * A time series chart, with gaps where there is no data.
 *
 * @param lines arrays of values, each with the CSS variable for its color and a value formatter
 * @param onPick called with a time in Unix seconds when the user clicks the chart
 */
function chart(history, lines, format, onPick) {
  const length = Math.max(0, ...lines.map(line => line.values.length));
  const first = history.end - (length - 1) * history.interval_seconds;
  const times = Array.from({length}, (_, i) => first + i * history.interval_seconds);
  const from = firstShown(...lines.map(line => line.values));
  const data = [times, ...lines.map(line => line.values)].map(values => values.slice(from));
  return html`<div class="chart" ${ref(element => element && draw(element, data, lines, format, onPick))}></div>`;
}

/** Allowed steps between axis labels; none is finer than a label's precision. */
const DAY = 86400;
const TIMES = [60, 120, 300, 600, 900, 1800, 3600, 7200, 10800, 21600, 43200, DAY, 2 * DAY, 7 * DAY];
const WHOLE = Array.from({length: 12}, (_, i) => [1, 2, 5].map(n => n * 10 ** i)).flat();

/** Isolated values between two gaps, which a line would not show. */
const alone = (plot, series) => plot.data[series].flatMap((value, i, all) =>
  value !== null && (all[i - 1] ?? null) === null && (all[i + 1] ?? null) === null ? [i] : []);

function draw(element, data, lines, format, onPick) {
  const known = drawn.get(element);
  if (known) {
    known.setData(data);
    known.onPick = onPick; // another page may have taken over the element
    return;
  }
  const color = name => () => getComputedStyle(document.documentElement).getPropertyValue(name); // changes in dark mode
  const axis = {stroke: color('--soft'), grid: {stroke: color('--line'), width: 1}, ticks: {show: false}};
  const plot = new uPlot(
    {
      width: element.clientWidth || 300,
      height: element.clientHeight || 170,
      cursor: {y: false, drag: {x: false, y: false}},
      hooks: {setCursor: [({data: [times, ...values], cursor: {idx}}) => {
        element.closest('figure').querySelector('.at').textContent = times[idx] === undefined ? ''
          : `${moment(new Date(times[idx] * 1000))}: ${values.map((line, i) => line[idx] === null ? '–' : lines[i].format(line[idx])).join(', ')}`;
      }]},
      legend: {show: false},
      scales: {y: {range: (_, low, high) => [0, Math.max(high * 1.1, 1)]}},
      axes: [
        {...axis, size: 30, incrs: TIMES, values: (_, ticks, axis, space, step) => ticks.map(t => step < DAY
          ? new Date(t * 1000).toLocaleTimeString([], {hour: '2-digit', minute: '2-digit', hour12: false})
          : new Date(t * 1000).toLocaleDateString([], {day: 'numeric', month: 'short'}))},
        {...axis, incrs: WHOLE, size: 62, values: (_, ticks) => ticks.map(format)}
      ],
      series: [{}, ...lines.map((line, i) => ({
        stroke: color(line.color),
        width: lines[i + 1] ? 4 : 1.5, // stays visible behind the next line where they overlap
        points: {size: 3, filter: alone}
      }))]
    },
    data,
    element);
  drawn.set(element, plot);
  new ResizeObserver(() => plot.setSize({width: element.clientWidth, height: element.clientHeight})).observe(element);
  plot.onPick = onPick;
  plot.over.addEventListener('click', () => plot.onPick?.(plot.posToVal(plot.cursor.left, 'x')));
}

/** The two charts of a topic, a channel or a cluster. */
export function charts(history, names, formats, onPick) {
  const series = history.series[0] || {published: [], finished: [], unfinished: []};
  if (!series.published.some(value => value !== null)) {
    return html`<p class="soft">${spans()} Graphs appear after ${{day: 'a minute', weeks: 'ten minutes'}[new URLSearchParams(location.search).get('span')] ?? '10 seconds'}.</p>`;
  }
  return html`<p class="soft">${spans()}</p><div class="charts">
    <figure>
      <figcaption>Messages per second:
        <span class="key in"></span>${names[0]} <span class="key out"></span>${names[1]} <span class="at"></span></figcaption>
      ${chart(history, [{values: series.published, color: '--in', format: rate}, {values: series.finished, color: '--out', format: rate}], formats.count, onPick)}
    </figure>
    <figure>
      <figcaption>Unfinished messages <span class="at"></span></figcaption>
      ${chart(history, [{values: series.unfinished, color: '--soft', format: count}], formats.count, onPick)}
    </figure>
  </div>`;
}
