// The flow map: producers → topics and exchanges → queues → consumers, with rates, usage and blocked producers.

import {h} from '../dom.js';
import * as api from '../api.js';
import * as f from '../format.js';
import {
    chip, clientName, exchangeLink, exchangeName, usageOf, usageMeter, usageText, link, severity, panel, table, title, definePage,
} from '../components.js';
import {isLinkConsumer, linkId, linksPanel, stateText} from './links.js';
import {explainBlocking, incidentPanels} from './why.js';

const WIDTH = 1120;
const BOX = {width: 220, height: 62, gap: 16};
const GAUGE_WIDTH = 62;
const HEAD = 34;
const MAX_NODES = 12;

export const flow = definePage({
    title: ({rest}) => rest.length === 3 && rest[0] !== 'vhost' ? 'Flow map of ' + rest[0] + ' ' + rest[2] : 'Flow map',

    async load({route, params, state}, signal) {
        const [kind, vhost, name] = route.rest;
        /** @type {RatedFlowMap} */
        const data = await api.get('/api/flow', signal, kind === undefined || kind === 'vhost'
            ? {vhost: vhost || params.get('vhost'), limit: MAX_NODES} : {kind, vhost, name, limit: MAX_NODES});
        data.at = Date.now();
        data.consumers = data.consumers.filter(each => !isLinkConsumer(each, data.links));
        computeRates(data, state);
        if (kind !== undefined && kind !== 'vhost') {
            data.unrouted = data.unrouted.filter(each => each.kind === kind && each.address === name);
            data.unrouted_omitted = 0;
            data.backlogs = data.backlogs.filter(each => data.queues.some(queue => queue.name === each.queue || each.affected.includes(queue.name)));
        }
        return data;
    },

    view(data, {route, params, setParams, hosts}) {
        const [kind, , name] = route.rest;
        const focused = ['queue', 'topic', 'exchange'].includes(kind);
        const graph = graphOf(data);
        const blocking = data.waiting.filter(each => each.waiting.length > 0);
        return [
            title(focused ? ['Flow map of ' + kind + ' ', h('span', {class: 'name'}, exchangeName(name === 'amq.default' ? '' : name))] : 'Flow map',
                data.resource_alarm ? chip('bad', 'resource alarm') : blocking.length > 0
                    ? chip('bad', f.blockedProducers(blocking.reduce((sum, each) => sum + each.waiting.length, 0)))
                    : chip('good', 'no blocked producers'),
                data.links.some(each => each.blocked) && chip('bad', f.plural(data.links.filter(each => each.blocked).length, 'blocked link')),
                focused && h('div', {class: 'actions'}, h('a', {class: 'button', href: '#/flow'}, 'Show all'),
                    h('a', {class: 'button', href: pageOf(route.rest)}, 'Details'))),
            !focused && kind === undefined && hosts.length > 1 && h('form', {class: 'filters', onsubmit: event => event.preventDefault()},
                h('label', null, h('span', null, 'Virtual host'), h('select', {
                    name: 'vhost', value: params.get('vhost') || '', onchange: event => setParams({vhost: event.target.value}),
                }, h('option', {value: ''}, 'all'), hosts.map(each => h('option', {value: each, key: each}, each))))),
            (blocking.length > 0 || data.resource_alarm) && panel('Blocked producers',
                data.resource_alarm && h('p', null, chip('bad', data.resource_alarm.blocked + ' blocked'), ' ' + data.resource_alarm.reason + ', for '
                    + f.duration(data.resource_alarm.since_ms) + '.'),
                blocking.slice(0, 6).map(explainBlocking),
                blocking.length > 6 && h('p', null, h('a', {href: '#/addresses?sort=waiting_producers&reverse=true'},
                    f.plural(blocking.length - 6, 'address', 'addresses') + ' more'))),
            panel('Message flow', data.queues.length + data.unrouted.length === 0
                ? h('p', {class: 'muted'}, 'No queues' + (focused ? ' are bound.' : ' yet.'))
                : [
                    h('div', {class: 'map', tabindex: '0', role: 'region', 'aria-label': 'Flow map; the table below contains the same data'}, render(graph)),
                    key(),
                    rest(data),
                ]),
            incidentPanels(data),
            linksPanel(data),
            asTable(data, graph),
        ];
    },
});

const pageOf = (/** @type {string[]} */ [kind, vhost, name]) => kind !== 'exchange' ? link(kind + 's', vhost, name)
    : exchangeLink(vhost, name === 'amq.default' ? '' : name);

// ---- producer and consumer rates, derived from consecutive counter samples

function computeRates(/** @type {RatedFlowMap} */ data, state) {
    const before = state.counted || {at: 0, sums: new Map()};
    const sums = new Map();
    const seconds = (data.at - before.at) / 1000;
    const measured = (id, sum) => {
        sums.set(id, sum);
        const last = before.sums.get(id);
        return last === undefined || seconds < 0.5 || seconds > 60 || sum < last ? null : (sum - last) / seconds;
    };
    for (const each of data.producers) {
        each.rate = measured(['p', each.connection, each.producer, each.vhost, each.kind, each.address].join('\0'), each.messages);
    }
    for (const each of data.consumers) {
        each.rate = measured(['c', each.channel_details.connection_name, each.queue.vhost, each.queue.name, each.consumer_tag]
            .join('\0'), each.acknowledged);
    }
    for (const each of data.links) {
        each.rate = measured(linkId(each) + each.queue, each.messages);
    }
    state.counted = {at: data.at, sums};
    estimateAutoAckRates(data);
}

/** Estimates the rates of auto-ack consumers as equal shares of the deliveries that other consumers did not acknowledge. */
function estimateAutoAckRates(/** @type {RatedFlowMap} */ {queues, consumers}) {
    for (const queue of queues) {
        const all = consumers.filter(each => each.queue.vhost === queue.vhost && each.queue.name === queue.name && !each.browses);
        const autoAck = all.filter(each => !each.ack_required);
        const ackRate = all.filter(each => each.ack_required).reduce((total, each) => total + (each.rate ?? 0), 0);
        for (const each of autoAck) {
            each.rate = Math.max(0, queue.message_stats.deliver_get_details.rate - ackRate) / autoAck.length;
            each.estimated = true;
        }
    }
}

/** @type {<T>(list: T[], of: (each: T) => number | null) => number | null} */
const sum = (list, of) => list.reduce((/** @type {number} */ all, each) => {
    const value = of(each);
    return value === null ? all : (all ?? 0) + value;
}, null);

const rateText = each => (each.estimated && each.rate > 0 ? '≈ ' : '') + f.rate(each.rate);

const isEstimated = members => members.some(each => each.estimated && each.rate > 0);

// ---- the graph

const COLUMNS = ['Producers', 'Topics and exchanges', 'Queues and subscriptions', 'Consumers'];

/** @type {<T>(list: T[], of: (each: T) => string) => Map<string, T[]>} */
function groupBy(list, of) {
    const groups = new Map();
    for (const each of list) {
        const key = of(each);
        groups.has(key) ? groups.get(key).push(each) : groups.set(key, [each]);
    }
    return groups;
}

/**
 * Groups clients by connection, or by user if there are too many connections.
 *
 * @template T
 * @param {T[]} list
 * @param {(each: T) => string} connectionOf
 * @param {(each: T) => string} labelOf
 * @param {(each: T) => string} userOf
 */
function clients(list, connectionOf, labelOf, userOf) {
    const byConnection = groupBy(list, connectionOf);
    const all = byConnection.size <= MAX_NODES
        ? [...byConnection].map(([name, members]) => ({
            id: 'c ' + name, name: clientName(labelOf(members[0])), members, connections: 1, href: link('connections', name),
        }))
        : [...groupBy(list, userOf)].map(([user, members]) => {
            const connections = new Set(members.map(connectionOf)).size;
            return {id: 'u ' + user, name: 'user ' + user, members, connections, href: '#/connections?sort=user'};
        });
    return all.length <= MAX_NODES ? all : [...all.slice(0, MAX_NODES - 1), {
        id: 'rest', name: f.plural(all.length - MAX_NODES + 1, 'other user'), href: '#/connections',
        members: all.slice(MAX_NODES - 1).flatMap(each => each.members),
        connections: all.slice(MAX_NODES - 1).reduce((total, each) => total + each.connections, 0),
    }];
}

const nodeId = (kind, vhost, name) => kind + ' ' + vhost + '\0' + name;

/** Returns the producers, and those whose messages reach no queue and therefore no other node of the map. */
function withUnrouted(/** @type {RatedFlowMap} */ {producers, unrouted}) {
    /** @type {(Rated<Partial<FlowProducer>> & {problem?: string})[]} */
    const all = producers.map(each => ({...each}));
    for (const {vhost, kind, address, producers: senders} of unrouted) {
        for (const {connection, client, all_unrouted} of senders) {
            const problem = all_unrouted ? 'all unrouted' : 'some unrouted';
            const known = all.find(each => each.connection === connection && each.kind === kind && each.address === address);
            if (known) {
                known.problem = problem;
            } else {
                all.unshift({connection, client, user: /\(user (.*)\)$/s.exec(client)?.[1] ?? '', vhost, kind, address, rate: null, problem});
            }
        }
    }
    return all;
}

function graphOf(/** @type {RatedFlowMap} */ data) {
    const backlogsOf = ({vhost, name}) => data.backlogs.filter(each => each.vhost === vhost && each.queue === name);
    const producers = clients(withUnrouted(data), each => each.connection, each => each.client, each => each.user).map(each => ({
        ...each, column: 0, blocked: each.members.some(member => member.waits), rate: sum(each.members, member => member.rate),
        problem: each.members.find(member => member.problem)?.problem,
    }));
    const consumers = clients(data.consumers, each => each.channel_details.connection_name, each => each.channel_details.client,
        each => each.channel_details.user)
        .map(each => ({
            ...each, column: 3, rate: sum(each.members, member => member.rate), estimated: isEstimated(each.members),
            unacked: sum(each.members, member => member.messages_unacknowledged) ?? 0,
            problem: each.members.some(member => member.slow) ? 'slow consumer' : each.members.flatMap(member => backlogsOf(member.queue)
                .filter(backlog => backlog.connections.includes(member.channel_details.connection_name)))[0]?.problem,
        }));
    const source = (kind, /** @type {FlowAddress} */ each) => ({
        id: nodeId(kind, each.vhost, each.name), column: 1, noun: kind === 'topic' ? 'Topic' : 'Exchange', name: exchangeName(each.name), info: each,
        href: link('flow', kind, each.vhost, each.name === '' ? 'amq.default' : each.name),
        blocked: each.waiting_producers > 0, usage: each.limits === null ? null : usageOf(each),
    });
    /** @type {any[]} */
    const exchanges = [...data.topics.map(each => source('topic', each)), ...data.exchanges.map(each => source('exchange', each))];
    const queues = data.queues.map(each => ({
        id: nodeId('queue', each.vhost, each.name), column: 2, noun: each.subscription ? 'Subscription' : 'Queue', info: each,
        name: each.subscription?.replace(/^subscription (of )?| \(user .*$/gs, '') ?? each.name,
        href: link('flow', 'queue', each.vhost, each.name), blocked: each.waiting_producers > 0, usage: usageOf(each),
        problem: each.problems[0], growing: backlogsOf(each).some(backlog => backlog.growing),
        flows: each.message_stats.publish_details.rate + each.message_stats.deliver_get_details.rate > 0,
    }));
    for (const {vhost, kind, address} of data.unrouted) {
        const id = nodeId(kind, vhost, address);
        const known = [...exchanges, ...queues].find(each => each.id === id);
        if (known) {
            known.problem ??= 'unrouted messages';
        } else {
            exchanges.push({
                id, column: 1, noun: 'Address', name: address, info: {kind}, href: '#/why' + api.query({name: address}), problem: 'unrouted messages',
            });
        }
    }
    const edges = [];
    for (const from of producers) {
        for (const [to, members] of groupBy(from.members, each => nodeId(each.kind, each.vhost, each.address))) {
            edges.push({from: from.id, to, rate: sum(members, each => each.rate), blocked: members.some(each => each.waits)});
        }
    }
    for (const each of data.routes) {
        edges.push({
            from: nodeId(each.source_type, each.vhost, each.source), to: nodeId(each.destination_type, each.vhost, each.destination),
            keys: each.routing_keys, bindings: each.bindings, rate: null, route: true,
        });
    }
    for (const to of consumers) {
        for (const [from, members] of groupBy(to.members, each => nodeId('queue', each.queue.vhost, each.queue.name))) {
            edges.push({from, to: 'to ' + to.id, rate: sum(members, each => each.rate), estimated: isEstimated(members)});
        }
        to.id = 'to ' + to.id;
    }
    const links = [...groupBy(data.links, each => linkId(each))].map(([id, members]) => ({
        id, members, column: members[0].direction === 'out' ? 3 : 0, name: members[0].kind + ' ' + members[0].name,
        peer: members[0].peer, href: '#/links', blocked: members.some(each => each.blocked), rate: sum(members, each => each.rate),
    }));
    for (const each of data.links) {
        const local = nodeId(each.messages_ready === null ? 'exchange' : 'queue', each.vhost, each.queue);
        const [from, to] = each.direction === 'out' ? [local, linkId(each)] : [linkId(each), local];
        edges.push({from, to, rate: each.rate, blocked: each.blocked});
    }
    const nodes = [...producers, ...exchanges, ...queues, ...consumers, ...links];
    const byId = new Map(nodes.map(each => [each.id, each]));
    return {nodes, edges: edges.filter(each => byId.has(each.from) && byId.has(each.to) && each.from !== each.to), byId};
}

/** Queues keep their order; other nodes are sorted by the mean rank of their neighbours. */
function layout({nodes, edges, byId}) {
    const used = [0, 1, 2, 3].filter(column => column === 2 || nodes.some(each => each.column === column));
    const columns = used.map(column => nodes.filter(each => each.column === column));
    const rank = new Map();
    columns[used.indexOf(2)].forEach((each, i) => rank.set(each.id, i));
    for (const column of [1, 0, 3].filter(each => used.includes(each))) {
        const list = columns[used.indexOf(column)];
        const weight = new Map(list.map(node => {
            const joined = edges.flatMap(each => each.from === node.id ? [each.to] : each.to === node.id ? [each.from] : [])
                .filter(id => rank.has(id)).map(id => rank.get(id));
            return [node.id, joined.length ? joined.reduce((a, b) => a + b) / joined.length : nodes.length];
        }));
        list.sort((a, b) => weight.get(a.id) - weight.get(b.id));
        list.forEach((each, i) => rank.set(each.id, weight.get(each.id) + i / 1000));
    }
    const tallest = Math.max(...columns.map(each => each.length));
    const height = HEAD + tallest * (BOX.height + BOX.gap);
    const step = used.length === 1 ? 0 : (WIDTH - BOX.width - 8) / (used.length - 1);
    columns.forEach((list, i) => {
        const free = (height - HEAD) / Math.max(1, list.length);
        list.forEach((each, at) => {
            each.x = 4 + i * step;
            each.y = HEAD + at * free + (free - BOX.height) / 2;
        });
    });
    return {height, columns: used.map((column, i) => ({name: COLUMNS[column], x: 4 + i * step})), byId};
}

const edgeWidth = rate => rate === null || rate <= 0 ? 1.5 : Math.min(14, 2 + 2.4 * Math.log10(1 + rate));

function render(graph) {
    const {height, columns, byId} = layout(graph);
    const labels = [];
    const edges = graph.edges.map(each => {
        const from = byId.get(each.from);
        const to = byId.get(each.to);
        const a = {x: from.x + BOX.width, y: from.y + BOX.height / 2};
        const b = {x: to.x, y: to.y + BOX.height / 2};
        const bend = from.column === to.column ? 40 : (b.x - a.x) / 2;
        if (each.blocked || each.rate > 0) {
            // Place the label towards the queue or exchange, where fewer edges meet.
            const t = from.column === 0 ? 0.65 : 0.35;
            labels.push({id: each.from + '→' + each.to, blocked: each.blocked, ...pointAt(a, b, bend, t),
                text: each.blocked ? 'blocked' + (each.rate > 0 ? ' · ' + rateText(each) : '') : rateText(each)});
        }
        return h('path', {
            key: each.from + '→' + each.to,
            class: 'edge' + (each.blocked ? ' blocked' : !each.route && !(each.rate > 0) ? ' idle' : each.route ? ' idle' : ''),
            'stroke-width': (each.blocked ? 3 : edgeWidth(each.rate)).toFixed(1),
            d: `M${a.x.toFixed(1)} ${a.y.toFixed(1)}C${(a.x + bend).toFixed(1)} ${a.y.toFixed(1)} ${(b.x - bend).toFixed(1)} ${b.y.toFixed(1)} ${b.x.toFixed(1)} ${b.y.toFixed(1)}`,
        });
    });
    return h('svg', {viewBox: `0 0 ${WIDTH} ${Math.ceil(height)}`, role: 'group', 'aria-label': 'Flow map'},
        columns.map(each => h('text', {class: 'column', x: each.x, y: 18, key: each.name}, each.name)),
        h('g', {'aria-hidden': 'true', key: 'edges'}, edges),
        graph.nodes.map(node),
        h('g', {'aria-hidden': 'true', key: 'labels'}, labels.map(each => h('text', {
            key: each.id, class: 'rate' + (each.blocked ? ' blocked' : ''), x: each.x.toFixed(1), y: (each.y + 4).toFixed(1),
            'text-anchor': 'middle',
        }, each.text))));
}

/** Evaluates the cubic Bézier curve of an edge. */
function pointAt(a, b, bend, t) {
    const of = (p, q, r, s) => (1 - t) ** 3 * p + 3 * (1 - t) ** 2 * t * q + 3 * (1 - t) * t ** 2 * r + t ** 3 * s;
    return {x: of(a.x, a.x + bend, b.x - bend, b.x), y: of(a.y, a.y, b.y, b.y)};
}

/** Returns a node's subtitle, status marker and rate. */
function nodeText(/** @type {FlowNode} */ each) {
    const problem = each.problem ? '▲ ' + each.problem : '';
    if (each.peer !== undefined) {
        return {
            detail: each.peer,
            mark: each.blocked ? '‖ ' + stateText(each.members.find(member => member.blocked)) : '',
            right: each.rate === null ? '' : f.rate(each.rate),
        };
    }
    if (each.column === 0) {
        const product = each.members[0].product;
        return {
            detail: each.connections > 1 ? f.plural(each.connections, 'connection') : [each.members[0].user, product].filter(Boolean).join(' · '),
            mark: each.blocked ? '‖ blocked' : problem,
            right: each.rate === null ? '' : f.rate(each.rate),
        };
    }
    if (each.column === 3) {
        return {
            detail: [each.connections > 1 ? f.plural(each.connections, 'connection') : each.members[0].channel_details.user,
                f.short(each.unacked) + ' unacked'].join(' · '),
            mark: problem,
            right: each.rate === null ? '' : rateText(each),
        };
    }
    const mark = each.blocked ? '‖ ' + f.count(each.info.waiting_producers) + ' blocked'
        : each.info.paused ? '○ paused' : problem;
    if (each.column === 1) {
        return {detail: (each.info.type ? each.info.type + ' exchange' : each.info.kind ?? 'topic') + (each.usage ? ' · ' + f.percent(each.usage.share) + ' full' : ''), mark, right: ''};
    }
    return {
        detail: f.short(each.info.messages) + (each.info.messages === 1 ? ' message' : ' messages')
            + (each.growing ? ' · growing' : each.usage ? ' · ' + f.percent(each.usage.share) + ' full' : ''),
        mark, right: f.rate(each.info.message_stats.publish_details.rate),
    };
}

// Must match console.css.
const LABEL = '600 13px';
const MORE = '400 12px';
const MARK = '700 12px';

const ruler = document.createElement('canvas').getContext('2d');

/** Measures text in SVG units. */
function widthOf(text, font) {
    ruler.font = font + ' ' + getComputedStyle(document.body).fontFamily;
    return ruler.measureText(text).width;
}

/** Truncates text with an ellipsis to fit the width. */
function fit(text, width, font, truncate = f.truncate) {
    if (widthOf(text, font) <= width) {
        return text;
    }
    let fits = 3;
    let max = text.length;
    while (fits < max) {
        const middle = Math.ceil((fits + max) / 2);
        if (widthOf(truncate(text, middle), font) <= width) {
            fits = middle;
        } else {
            max = middle - 1;
        }
    }
    return truncate(text, fits);
}

function node(each) {
    const {detail, mark, right} = nodeText(each);
    const client = each.column === 0 || each.column === 3;
    const description = [each.noun ?? COLUMNS[each.column].slice(0, -1), each.name + ':', detail + (right ? ', ' + right : '') + (mark ? ', ' + mark.slice(2) : '')
        + (each.usage ? ', uses ' + usageText(each.usage) : '')
        + (each.estimated ? '; ≈ is an estimate for an auto-ack consumer, based on the queue delivery rate' : '')].join(' ');
    const inside = BOX.width - 24;
    const beside = client ? (right ? inside - widthOf(right, MORE) - 8 : inside) : each.usage ? inside - GAUGE_WIDTH - 8 : inside;
    const name = fit(client ? short(each) : each.name, inside, LABEL);
    return h('a', {
        key: each.id, href: each.href, 'aria-label': description, tabindex: '0',
        class: each.blocked ? 'blocked' : each.problem || each.info?.paused ? 'stuck' : null,
    },
        h('title', null, each.name + '\n' + description),
        h('rect', {class: 'box', x: each.x, y: each.y, width: BOX.width, height: BOX.height, rx: client ? 16 : 6}),
        h('text', {class: 'label', x: each.x + 12, y: each.y + 20}, name),
        h('text', {class: 'more', x: each.x + 12, y: each.y + 37}, fit(detail, inside, MORE)),
        mark && h('text', {class: 'mark', x: each.x + 12, y: each.y + 54, key: 'mark'}, fit(mark, beside, MARK)),
        client && right && h('text', {class: 'more', x: each.x + BOX.width - 12, y: each.y + 53, 'text-anchor': 'end', key: 'right'}, right),
        each.usage && h('rect', {class: 'gauge', key: 'gauge', x: each.x + BOX.width - 12 - GAUGE_WIDTH, y: each.y + 46, width: GAUGE_WIDTH, height: 8, rx: 4}),
        each.usage && h('rect', {
            class: 'level ' + severity(each.usage.share), key: 'level', x: each.x + BOX.width - 12 - GAUGE_WIDTH, y: each.y + 46, height: 8, rx: 4,
            width: (GAUGE_WIDTH * Math.min(1, each.usage.share)).toFixed(1),
        }));
}

/** Omits the user of a client that has an ID, because the second line of its box shows it. */
const short = each => each.name.replace(/ \(user .*\) at \S+:(\d+)$/s, ' :$1');

const key = () => h('ul', {class: 'key', 'aria-hidden': 'true'},
    h('li', null, h('svg', {viewBox: '0 0 30 10', width: '30', height: '10', class: 'map-key'},
        h('path', {class: 'line s1', d: 'M1 5H29'})), 'line width: message rate'),
    h('li', null, '‖ blocked: the address is full'),
    h('li', null, '▲ a problem, such as a growing queue, a stalled consumer or unrouted messages'),
    h('li', null, 'bar: usage of the limit'),
    h('li', null, 'no rate: idle, not yet sampled, or a binding (not measured)'),
    h('li', null, '≈ estimated rate of an auto-ack consumer'));

function rest(/** @type {FlowMap} */ {rest: others, omitted}) {
    const detail = [[omitted.producers, 'producer'], [omitted.consumers, 'consumer']].filter(([count]) => Number(count) > 0)
        .map(([count, noun]) => f.plural(count, noun));
    const clientsNote = detail.length > 0 && 'Clients not shown: ' + detail.join(' and ') + '. ';
    if (others.queues === 0) {
        return clientsNote && h('p', {class: 'muted'}, clientsNote);
    }
    const stats = others.message_stats;
    return h('p', {class: 'muted', id: 'left-out'}, 'Queues with blocked producers are shown first, then those with an incident, the fullest and the busiest. Not shown: '
        + f.plural(others.queues, 'queue') + ' with ' + f.plural(others.messages, 'message') + ', in '
        + f.rate(stats.publish_details.rate) + ', out ' + f.rate(stats.deliver_get_details.rate)
        + (others.waiting_queues > 0 ? '; ' + f.count(others.waiting_queues) + ' with blocked producers' : '') + '. ', clientsNote,
    h('a', {href: '#/queues?sort=waiting_producers&reverse=true'}, 'All queues'));
}

// ---- table view

function asTable(/** @type {FlowMap} */ data, {edges, byId}) {
    const from = id => edges.filter(each => each.to === id).map(edge => ({edge, node: byId.get(edge.from)}));
    const to = id => edges.filter(each => each.from === id).map(edge => ({edge, node: byId.get(edge.to)}));
    const names = list => list.length === 0 ? h('span', {class: 'muted'}, 'none') : h('ul', {class: 'plain-list'},
        list.map(({edge, node: each}) => h('li', {key: edge.from + edge.to},
            h('a', {href: each.href}, each.column === 0 || each.column === 3 ? short(each) : each.name),
            edge.rate > 0 && ' ' + rateText(edge), edge.blocked && [' ', chip('bad', 'blocked')])));
    /** @type {FlowNode[]} */
    const rows = data.queues.map(each => byId.get(nodeId('queue', each.vhost, each.name)));
    return panel('Table view', table({
        caption: 'Flow by queue', rows, key: each => each.id, empty: 'No queues.',
        columns: [
            {name: 'Queue', slim: true, cell: each => [h('a', {href: each.href}, each.name),
                each.info.vhost !== '/' && h('span', {class: 'muted'}, ' in ' + each.info.vhost)]},
            {name: 'State', cell: each => each.blocked ? chip('bad', f.blockedProducers(each.info.waiting_producers))
                : each.info.paused ? chip('neutral', 'paused') : each.problem ? chip('warn', each.problem)
                    : each.flows ? chip('good', 'active') : chip('neutral', 'idle')},
            {name: 'From', cell: each => names(from(each.id))},
            {name: 'Upstream', cell: each => names(from(each.id).filter(other => other.node.column === 1)
                .flatMap(other => from(other.node.id)))},
            {name: 'To', cell: each => names(to(each.id))},
            {name: 'In', number: true, cell: each => f.rate(each.info.message_stats.publish_details.rate)},
            {name: 'Out', number: true, cell: each => f.rate(each.info.message_stats.deliver_get_details.rate)},
            {name: 'Messages', number: true, cell: each => f.count(each.info.messages)},
            {name: 'Limits', cell: each => each.usage ? usageText(each.usage) : usageMeter(each.info, true)},
        ],
    }));
}
