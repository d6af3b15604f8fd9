// The frame around all pages: navigation, the live stream, search, login.

import {html, nothing, render} from './lib/lit-html/lit-html.js';
import {moment} from './format.js';
import {call, missed, named, nameIn, names, nodeName, path, problems, query} from './parts.js';
import * as overview from './overview.js';
import * as topics from './topics.js';
import * as topic from './topic.js';
import * as channel from './channel.js';
import * as message from './message.js';
import * as nodes from './nodes.js';
import * as node from './node.js';
import * as audit from './audit.js';
import * as counter from './counter.js';

/**
 * Pages by path. Each has a title, says which view it shows, and draws what the view answers:
 * {title(page), view(page), draw(page, answer)}; draw gets undefined until the first answer.
 */
const PAGES = [
  [/^$/, overview],
  [/^(?:topics|lookup)$/, topics], // nsqadmin's page for inactive topics is /lookup
  [/^topics\/([^/]+)$/, topic],
  [/^topics\/([^/]+)\/([^/]+)$/, channel],
  [/^messages\/([^/]+)\/([^/]+)$/, message],
  [/^nodes$/, nodes],
  [/^nodes\/([^/]+)$/, node],
  [/^audit$/, audit],
  [/^counter$/, counter]
];

const BASE = new URL(document.baseURI).pathname;

let me = {may_change: false, known: false, name: '', node: ''};
let page;
let stream;
let problem = ''; // why there is nothing new to show; 'login' if somebody has to log in first
let notice; // what became of the last change: {text, bad}
let isAloneKnown = false; // somebody has read that this is one node of several
let heardAt = 0; // when the stream has said anything
let place = history.state; // names the page's place in the browser's history
const left = new Map(); // pages that were left, by their place

/** A stream that is silent for longer is dead; the node sends a heartbeat every 3 s. */
const SILENCE_MAX = 10e3;

const LEFT_MAX = 20;

/** The search box shows no more places. */
const FOUND_MAX = 1000;

const AWAY = 'This node does not answer. Trying again…';

history.scrollRestoration = 'manual'; // the browser restores before there is something to scroll

/** The open page: its names, its query, and what it remembers while it is open. */
function open(known) {
  const path = location.pathname.slice(BASE.length).replace(/\/$/, '');
  const [pattern, module] = PAGES.find(([each]) => each.test(path)) || [null, null];
  const names = pattern ? path.match(pattern).slice(1).map(nameIn) : [];
  const parameters = Object.fromEntries(new URLSearchParams(location.search));
  const isSame = page && page.path === path;
  page = {
    path,
    module,
    names,
    query: parameters,
    get me() { return me; },
    state: isSame ? page.state : known?.state ?? {},
    answer: isSame ? page.answer : known?.answer,
    answeredAt: isSame ? page.answeredAt : known?.answeredAt,
    sorting: {sort: parameters.sort, descending: parameters.descending === 'true'},
    update: show,
    go: changes => {
      const next = query({...page.query, ...changes});
      navigate(page.path + (next ? `?${next}` : ''), true);
    },
    refresh: listen,
    run
  };
  if (!isSame) {
    notice = undefined;
    if (problem !== 'login') problem = '';
  }
  document.title = module ? `${module.title(page)} – Herald` : 'Herald';
  show();
  listen();
}

/** Shows what the page's view answers, for as long as it is visible. */
function listen() {
  stream?.close();
  stream = undefined;
  if (!page.module || document.hidden || problem === 'login') return;
  const asked = page;
  heardAt = Date.now();
  const view = page.module.view(page);
  const span = page.query.span && !view.includes('span=') ? `${view.includes('?') ? '&' : '?'}${query({span: page.query.span})}` : '';
  stream = new EventSource(`view/${view}${span}`);
  stream.addEventListener('answer', event => {
    if (page !== asked) return;
    problem = '';
    heardAt = page.answeredAt = Date.now();
    page.answer = JSON.parse(event.data);
    show();
  });
  stream.addEventListener('same', () => { // the answer is as before, but time goes on
    if (page !== asked) return;
    heardAt = page.answeredAt = Date.now();
    show();
  });
  stream.addEventListener('alive', () => { heardAt = Date.now(); });
  stream.addEventListener('refusal', event => {
    heardAt = Date.now();
    refused(JSON.parse(event.data));
  });
  stream.onerror = async () => {
    if (page !== asked) return;
    try { // an event stream does not say what is wrong
      await identify();
    } catch (failure) {
      refused(failure.status ? failure : {message: AWAY});
    }
  };
}

/** Reconnects when the stream has died silently: a node that hangs, a laptop that slept. */
setInterval(() => {
  if (!stream || Date.now() - heardAt < SILENCE_MAX) return;
  problem = AWAY;
  show();
  listen();
}, 1000);

function refused(refusal) {
  problem = refusal.status === 401 ? 'login' : refusal.message;
  if (refusal.status === 401 || refusal.status === 403) { // asking again changes nothing
    stream?.close();
    stream = undefined;
  }
  if (refusal.status >= 400 && refusal.status < 500) page.answer = undefined; // it is no more
  show();
}

/**
 * Runs a change, then shows its effect, or why it was refused.
 *
 * @param done what to say afterwards, if the page does not show it; or a function of the outcome
 * @param next the page to go to afterwards
 * @param gone whether the change deletes the subject of this page
 */
async function run(action, {done, next, gone = false} = {}) {
  notice = undefined;
  const slow = setTimeout(() => document.querySelector('dialog') || tell('Waiting for the nodes…'), 700);
  try {
    const outcome = await action();
    const undone = missed(outcome?.problems);
    if (next === undefined) listen();
    else navigate(next, gone);
    tell(undone ? `Not done everywhere: ${undone}` : typeof done === 'function' ? done(outcome) : done, Boolean(undone));
    return outcome;
  } catch (failure) {
    tell(failure.message, !failure.isWanted);
    if (failure.status === 401) refused(failure);
    return undefined;
  } finally {
    clearTimeout(slow);
  }
}

/** Shows what became of a change until the next one, or until the page is left. */
function tell(text, bad = false) {
  notice = text ? {text, bad} : undefined;
  show();
}

function show() {
  const login = problem === 'login';
  const isOld = page.answer && (problem || Date.now() - page.answeredAt > SILENCE_MAX);
  render(html`
    <header class="top">
      <a class="name" href="">Herald</a>
      <nav aria-label="Pages">
        ${[['topics', 'Topics'], ['nodes', 'Nodes'], ['audit', 'Audit'], ['counter', 'Counter']].map(([path, label]) =>
          html`<a href=${path} aria-current=${page.path.split('/')[0] === path ? 'page' : nothing}>${label}</a>`)}
      </nav>
      <button class="find" @click=${find}>Find anything: press /</button>
      ${me.name && !login ? html`<span class="soft">${me.name}</span>` : nothing}
      ${me.known && !login ? html`<button class="do" @click=${logout}>Log out</button>` : nothing}
    </header>
    <main class=${isOld ? 'old' : ''}>${login ? loginForm() : page.module ? page.module.draw(page, page.answer) : html`
      <h1>No such page</h1><p><a href="">Overview</a></p>`}
      ${login || problem || page.answer || !page.module ? nothing : html`<p class="soft late">Waiting for the nodes…</p>`}</main>
    ${notices(login)}`, document.body);
}

/** Notices overlay the page, so that nothing moves under the pointer. */
const notices = login => html`<div class="notices">
  ${me.one_of_several && !isAloneKnown ? html`<div class="note" role="status">This is node ${nodeName(me.node)} alone. Your browser’s
    certificate lets you in here, but the console cannot use it to ask the other nodes. They have consoles of their own.
    <button class="do" @click=${() => { isAloneKnown = true; show(); }}>Close</button></div>` : nothing}
  ${login || page.module === overview ? nothing : problems(page.answer?.problems)}
  ${problem && !login ? html`<div class="broken" role="alert">${named(problem)}${
    page.answer ? ` What you see is from ${moment(new Date(page.answeredAt))}.` : nothing}</div>` : nothing}
  ${notice ? html`<div class=${notice.bad ? 'broken' : 'note'} role=${notice.bad ? 'alert' : 'status'}>${named(notice.text)}
    <button class="do" @click=${() => tell()}>Close</button></div>` : nothing}</div>`;

const loginForm = () => html`
  <h1>Log in</h1>
  <p>This node asks for a token. <code>herald token NAME --roles read --file FILE</code> makes one.</p>
  <form class="row" @submit=${async event => {
    event.preventDefault();
    try {
      await call('login', {method: 'POST', body: event.target.elements.token.value});
      problem = '';
      start();
    } catch (failure) {
      event.target.elements.token.setCustomValidity(failure.status === 401 ? 'Unknown token.' : failure.message);
      event.target.reportValidity();
    }
  }}>
    <input name="token" type="password" aria-label="Token" placeholder="Token" autofocus
      @input=${event => event.target.setCustomValidity('')}>
    <button class="do main">Log in</button>
  </form>`;

async function logout() {
  await call('logout', {method: 'POST'});
  location.reload();
}

/** Opens a page of the console. */
function navigate(target, replace) {
  const path = page.path;
  if (!replace) leave();
  if (!replace) place = String(Math.random());
  history[replace ? 'replaceState' : 'pushState'](place, '', BASE + target);
  open();
  if (!replace && page.path !== path) scrollTo(0, 0);
}

/** Remembers the page for when the user returns to it. */
function leave() {
  left.delete(place);
  left.set(place, {state: page.state, answer: page.answer, answeredAt: page.answeredAt, scroll: scrollY});
  if (left.size > LEFT_MAX) left.delete(left.keys().next().value);
}

function comeBack() {
  leave();
  place = history.state;
  const known = left.get(place);
  open(known);
  scrollTo(0, known?.scroll ?? 0);
}

/** The search box: topics, channels, nodes by name, messages by id. */
function find() {
  if (document.querySelector('dialog')) return;
  const dialog = document.createElement('dialog');
  dialog.className = 'find';
  let places = [];
  let total = 0;
  let unsaid = ''; // by nodes that do not answer
  let chosen = 0;
  let asked = 0;
  const topic = /^(topics|messages)\//.test(page.path) && page.names[0];
  const end = () => {
    dialog.close();
    dialog.remove();
  };
  const draw = text => render(html`
    <input type="search" autofocus placeholder="Topic, channel, node or message id" aria-label="Find"
      @input=${search} @keydown=${move}>
    <ol>${places.map((place, i) => html`<li><a href=${place.path} aria-selected=${i === chosen}
      @click=${end}><span>${place.kind}</span>${place.name}</a></li>`)}
      ${places.length < total ? html`<li class="pages">${places.length} of ${total.toLocaleString('en')}
        ${places.length < FOUND_MAX ? html`<button class="do" @click=${() => search({target: dialog.querySelector('input')}, FOUND_MAX)}>Show more</button>` : nothing}</li>` : nothing}
      ${text && !places.length && !unsaid ? html`<li class="soft">Nothing has this name or id. To find messages by their text, open their topic.</li>` : nothing}
      ${unsaid ? html`<li class="urgent">Incomplete: ${unsaid}</li>` : nothing}</ol>`, dialog);
  const search = async (input, limit) => {
    const turn = ++asked;
    const text = input.target.value.trim();
    const answer = text
      ? await call(`view/find?${query({q: text, limit})}`).catch(failure => ({total: 0, places: [], problems: [{node: 'this node', problem: failure.message}]}))
      : {total: 0, places: [], problems: []};
    if (turn === asked) {
      ({places, total} = answer);
      unsaid = missed(answer.problems);
      if (text && !total && topic) {
        places = [{kind: 'search', name: `Messages of ${topic} with this text`, path: `topics/${path(topic)}?${query({tab: 'search', contains: text})}`}];
      }
      chosen = 0;
      draw(text);
    }
  };
  const move = key => {
    const step = {ArrowDown: 1, ArrowUp: -1}[key.key];
    if (step && places.length) {
      key.preventDefault();
      chosen = (chosen + step + places.length) % places.length;
      draw(key.target.value);
    } else if (key.key === 'Enter' && places[chosen]) {
      end();
      navigate(places[chosen].path);
    } else if (key.key === 'Escape') {
      key.preventDefault(); // the browser would only empty the field
      end();
    }
  };
  draw('');
  dialog.addEventListener('cancel', end);
  dialog.addEventListener('click', click => click.target === dialog && end());
  document.body.append(dialog);
  dialog.showModal();
}

document.addEventListener('click', event => {
  const link = event.target.closest?.('a[href]');
  const isPlain = !event.defaultPrevented && event.button === 0 && !event.metaKey && !event.ctrlKey && !event.shiftKey;
  if (link && isPlain && link.origin === location.origin && link.pathname.startsWith(BASE) && !link.target) {
    event.preventDefault();
    navigate(link.pathname.slice(BASE.length) + link.search);
  }
});

document.addEventListener('keydown', event => {
  const isTyping = /^(INPUT|TEXTAREA|SELECT)$/.test(event.target.tagName);
  if ((event.key === '/' && !isTyping) || (event.key === 'k' && (event.ctrlKey || event.metaKey))) {
    event.preventDefault();
    find();
  }
});

addEventListener('popstate', comeBack);
document.addEventListener('visibilitychange', start);

/** Checks who is logged in: in another window, another user may have logged in. */
async function identify() {
  const now = await call('view/me');
  if (me.version && me.version !== now.version) location.reload(); // the node has been upgraded
  me = now;
  Object.assign(names, me.names);
  if (problem === 'login') {
    problem = '';
    listen();
  }
  show();
}

function start() {
  open();
  if (!document.hidden) identify().catch(failure => failure.status && refused(failure));
}

start();
