// The frame around all pages: navigation, the live stream, search, login.

import {html, nothing, render} from './lib/lit-html/lit-html.js';
import {moment} from './format.js';
import {call, cluster, missed, named, nameIn, names, nodeName, path, problems, query, warningsOf} from './parts.js';
import * as overview from './overview.js';
import * as topics from './topics.js';
import * as topic from './topic.js';
import * as channel from './channel.js';
import * as message from './message.js';
import * as nodes from './nodes.js';
import * as node from './node.js';
import * as connections from './connections.js';
import * as audit from './audit.js';
import * as counter from './counter.js';

/**
 * Pages by path. Each has a title, selects a view, and renders the view's data:
 * {title(page), view(page), draw(page, answer)}; draw gets undefined until the first response.
 */
const PAGES = [
  [/^$/, overview],
  [/^(?:topics|lookup)$/, topics], // nsqadmin's page for inactive topics is /lookup
  [/^topics\/([^/]+)$/, topic],
  [/^topics\/([^/]+)\/([^/]+)$/, channel],
  [/^messages\/([^/]+)\/([^/]+)$/, message],
  [/^nodes$/, nodes],
  [/^nodes\/([^/]+)$/, node],
  [/^connections$/, connections],
  [/^audit$/, audit],
  [/^counter$/, counter]
];

const BASE = new URL(document.baseURI).pathname;

let me = {may_read: false, may_change: false, known: false, name: '', node: ''};
let page;
let stream;
let problem = ''; // why the page is not updating; 'login' if the user must log in first
let notice; // the result of the last change: {text, bad}
let isNoticeDismissed = false; // the user has dismissed the single-node notice
let lastEventAt = 0; // when the last stream event arrived
let place = history.state; // identifies the page's entry in the browser history
const left = new Map(); // previously visited pages, by history entry

/** A stream that is silent for longer is dead; the node sends a heartbeat every 3 s. */
const SILENCE_MAX = 10e3;

const LEFT_MAX = 20;

/** The maximum number of search results. */
const FOUND_MAX = 1000;

const NOT_RESPONDING = 'This node is not responding. Retrying…';

history.scrollRestoration = 'manual'; // the browser would restore it before the content is rendered

/** Sets up the current page with its names, query and state. */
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
    login: askForToken,
    run
  };
  if (!isSame) {
    notice = undefined;
    if (problem !== 'login' || me.guest) problem = '';
  }
  document.title = module ? `${module.title(page)} – Herald` : 'Herald';
  show();
  listen();
}

/** Streams the page's view while the page is visible. */
function listen() {
  stream?.close();
  stream = undefined;
  if (!page.module || document.hidden || problem === 'login') return;
  const asked = page;
  lastEventAt = Date.now();
  const view = page.module.view(page);
  const span = page.query.span && !view.includes('span=') ? `${view.includes('?') ? '&' : '?'}${query({span: page.query.span})}` : '';
  stream = new EventSource(`view/${view}${span}`);
  stream.addEventListener('answer', event => {
    if (page !== asked) return;
    problem = '';
    lastEventAt = page.answeredAt = Date.now();
    page.answer = JSON.parse(event.data);
    show();
  });
  stream.addEventListener('same', () => { // the data is unchanged, but ages must be redrawn
    if (page !== asked) return;
    lastEventAt = page.answeredAt = Date.now();
    show();
  });
  stream.addEventListener('alive', () => { lastEventAt = Date.now(); });
  stream.addEventListener('rejection', event => {
    lastEventAt = Date.now();
    rejected(JSON.parse(event.data));
  });
  stream.onerror = async () => {
    if (page !== asked) return;
    try { // an event stream error has no details
      await identify();
    } catch (failure) {
      rejected(failure.status ? failure : {message: NOT_RESPONDING});
    }
  };
}

/** Reconnects when the stream has died silently: for example after a node hang or laptop sleep. */
setInterval(() => {
  if (!stream || Date.now() - lastEventAt < SILENCE_MAX) return;
  problem = NOT_RESPONDING;
  show();
  listen();
}, 1000);

function askForToken() {
  rejected({status: 401});
}

function rejected(rejection) {
  // A standalone console has no login, and an administrator has no use for one.
  const isFinal = rejection.code === 'ADMIN_TOKEN_REQUIRED' && me.node && !(me.guest && me.token_file) && !me.known;
  problem = rejection.status === 401 && !isFinal ? 'login' : rejection.message;
  if (rejection.status === 401 || rejection.status === 403) { // retrying will not help
    stream?.close();
    stream = undefined;
  }
  if (rejection.status >= 400 && rejection.status < 500) page.answer = undefined; // the data no longer applies
  show();
}

/**
 * Runs a change, then shows its effect, or why it was rejected.
 *
 * @param done a success message, if the page does not show the effect, or a function that builds one
 * @param next the page to open afterward
 * @param gone whether the change deletes the subject of this page
 */
async function run(action, {done, next, gone = false} = {}) {
  notice = undefined;
  const slow = setTimeout(() => document.querySelector('dialog') || notify('Waiting for the nodes…'), 700);
  try {
    const outcome = await action();
    const undone = missed(outcome?.problems);
    if (next === undefined) listen();
    else navigate(next, gone);
    const result = undone ? `Failed on some nodes: ${undone}` : typeof done === 'function' ? done(outcome) : done;
    notify([result, ...warningsOf(outcome).map(warning => `Warning: ${warning}`)].filter(Boolean).join(' '), Boolean(undone));
    return outcome;
  } catch (failure) {
    notify(failure.message, !failure.isCanceled);
    if (failure.status === 401) rejected(failure);
    return undefined;
  } finally {
    clearTimeout(slow);
  }
}

/** Shows a change's result until the next change, or until the user leaves the page. */
function notify(text, bad = false) {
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
        ${[['topics', 'Topics'], ['nodes', 'Nodes'], ['connections', 'Connections'], ['audit', 'Audit'], ['counter', 'Counter']]
          .filter(([path]) => path !== 'audit' || me.may_read).map(([path, label]) =>
          html`<a href=${path} aria-current=${page.path.split('/')[0] === path ? 'page' : nothing}>${label}</a>`)}
      </nav>
      <button class="find" @click=${find}>Press / to search</button>
      ${me.name && !login ? html`<span class="soft">${me.name}</span>` : nothing}
      ${me.guest && me.token_file && !login ? html`<button class="do" @click=${askForToken}>Log in</button>` : nothing}
      ${me.known && !login ? html`<button class="do" @click=${logout}>Log out</button>` : nothing}
    </header>
    <main class=${isOld ? 'old' : ''}>${login ? loginForm() : page.module ? page.module.draw(page, page.answer) : html`
      <h1>Page not found</h1><p><a href="">Overview</a></p>`}
      ${login || problem || page.answer || !page.module ? nothing : html`<p class="soft late">Waiting for the nodes…</p>`}</main>
    ${notices(login)}`, document.body);
}

/** Notices overlay the page, so that nothing moves under the pointer. */
const notices = login => html`<div class="notices">
  ${me.one_of_several && !isNoticeDismissed ? html`<div class="note" role="status">Showing only node ${nodeName(me.node)}. Your browser’s
    certificate gives you access here, but the console cannot forward it to the other nodes. Open their consoles directly.
    <button class="do" @click=${() => { isNoticeDismissed = true; show(); }}>Close</button></div>` : nothing}
  ${login || page.module === overview ? nothing : problems(page.answer?.problems)}
  ${problem && !login ? html`<div class="broken" role="alert">${named(problem)}${
    page.answer ? ` Showing data from ${moment(new Date(page.answeredAt))}.` : nothing}</div>` : nothing}
  ${notice ? html`<div class=${notice.bad ? 'broken' : 'note'} role=${notice.bad ? 'alert' : 'status'}>${named(notice.text)}
    <button class="do" @click=${() => notify()}>Close</button></div>` : nothing}</div>`;

const loginForm = () => html`
  <h1>Log in</h1>
  ${me.token_file ? html`<p>To see messages or administer from another machine, or from outside a container, enter the
    admin token. Print it on the node with <code>cat ${me.token_file}</code>, or with
    <code>docker exec CONTAINER cat ${me.token_file}</code>.</p>`
    : html`<p>This node requires a token. Create one with <code>herald token NAME --roles read --file FILE</code>.</p>`}
  <form class="row" @submit=${async event => {
    event.preventDefault();
    try {
      await call('login', {method: 'POST', body: event.target.elements.token.value});
      problem = '';
      notice = undefined;
      await identify();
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

function restorePage() {
  leave();
  place = history.state;
  const known = left.get(place);
  open(known);
  scrollTo(0, known?.scroll ?? 0);
}

/** The search box: topics, channels, nodes by name, messages by ID. */
function find() {
  if (document.querySelector('dialog')) return;
  const dialog = document.createElement('dialog');
  dialog.className = 'find';
  let places = [];
  let total = 0;
  let failures = ''; // errors from nodes that did not respond
  let chosen = 0;
  let asked = 0;
  let pending; // the latest search
  const topic = /^(topics|messages)\//.test(page.path) && page.names[0];
  const end = () => {
    dialog.close();
    dialog.remove();
  };
  const draw = text => render(html`
    <input type="search" autofocus placeholder="Topic, channel, node or message ID" aria-label="Find"
      @input=${input => { pending = search(input); }} @keydown=${move}>
    <ol>${places.map((place, i) => html`<li><a href=${place.path} aria-selected=${i === chosen}
      @click=${end}><span>${place.kind}</span>${place.name}</a></li>`)}
      ${places.length < total ? html`<li class="pages">${places.length} of ${total.toLocaleString('en')}
        ${places.length < FOUND_MAX ? html`<button class="do" @click=${() => search({target: dialog.querySelector('input')}, FOUND_MAX)}>Show more</button>` : nothing}</li>` : nothing}
      ${text && !places.length && !failures ? html`<li class="soft">Nothing matches this name or ID. To search message bodies, open a topic.</li>` : nothing}
      ${failures ? html`<li class="urgent">Incomplete: ${failures}</li>` : nothing}</ol>`, dialog);
  const search = async (input, limit) => {
    const turn = ++asked;
    const text = input.target.value.trim();
    const answer = text
      ? await call(`view/find?${query({q: text, limit})}`).catch(failure => ({total: 0, places: [], problems: [{node: 'this node', message: failure.message}]}))
      : {total: 0, places: [], problems: []};
    if (turn === asked) {
      ({places, total} = answer);
      failures = missed(answer.problems);
      if (text && !total && topic && me.may_read) {
        places = [{kind: 'search', name: `Messages in ${topic} containing this text`, path: `topics/${path(topic)}?${query({tab: 'search', contains: text})}`}];
      }
      chosen = 0;
      draw(text);
    }
  };
  const move = async key => {
    if (key.key === 'Enter') await pending; // the list may still be for a prefix of the text
    const step = {ArrowDown: 1, ArrowUp: -1}[key.key];
    if (step && places.length) {
      key.preventDefault();
      chosen = (chosen + step + places.length) % places.length;
      draw(key.target.value);
    } else if (key.key === 'Enter' && places[chosen]) {
      end();
      navigate(places[chosen].path);
    } else if (key.key === 'Escape') {
      key.preventDefault(); // the browser would only clear the field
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

addEventListener('popstate', restorePage);
document.addEventListener('visibilitychange', start);

/** Checks who is logged in, because a different user may have logged in from another window. */
async function identify() {
  const now = await call('view/me');
  if (me.version && me.version !== now.version) location.reload(); // the node has been upgraded
  me = now;
  Object.assign(names, me.names);
  cluster.hasIndependentNodes = me.has_independent_nodes;
  if (problem === 'login' && !me.guest) { // a guest may have left the window to fetch the token
    problem = '';
    listen();
  }
  show();
}

function start() {
  open();
  if (!document.hidden) identify().catch(failure => failure.status && rejected(failure));
}

start();
