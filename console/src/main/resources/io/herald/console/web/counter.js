// A single number for a wall display, as in nsqadmin.

import {html, nothing} from './lib/lit-html/lit-html.js';
import {rate} from './format.js';

export const title = () => 'Counter';
export const view = () => 'overview';

export const draw = (page, data) => data
  ? html`<div class="counter"><strong>${data.totals.messages.toLocaleString('en')}</strong>
      messages published since the nodes started, ${rate(data.totals.published_per_second)} now</div>`
  : nothing;
