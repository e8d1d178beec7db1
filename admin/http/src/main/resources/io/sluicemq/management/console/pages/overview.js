// The overview page: rates, blocked producers, resources and health.

import {h} from '../dom.js';
import * as api from '../api.js';
import * as f from '../format.js';
import {chip, detailList, health as queueHealth, link, meter, panel, table, tile, title, definePage} from '../components.js';
import {eventTable} from './events.js';
import {historyCharts, loadHistory} from './history.js';
import {linksPanel} from './links.js';
import {blockedPanel, incidentPanels} from './why.js';

const LAG_MS = 50;
const STANDBY_AGE_MS = 60_000;
const UNROUTED_ROWS = 20;
const ATTENTION_ROWS = 10;

export const overview = definePage({
    title: () => 'Overview',

    async load(context, signal) {
        const [why, events, history, unrouted, flow] = await Promise.all([
            api.get('/api/why', signal, {resources: true}), api.get('/api/events', signal, {count: 8}), loadHistory('/api/history', context.state, signal),
            api.get('/api/unrouted', signal), api.get('/api/flow', signal, {limit: 50}),
        ]);
        const disks = why.resources.filter(each => each.resource === 'disk');
        why.resources = why.resources.filter(each => each.holders.some(holder => holder.limited));
        return {why, disks, events, history, unrouted, unhealthy: flow.queues.filter(each => each.paused || each.problems.length > 0)};
    },

    view({why, disks, events, history, unrouted, unhealthy}, context) {
        const last = context.overview;
        if (!last) {
            return [title('Overview'), h('p', {class: 'muted'}, 'Loading…')];
        }
        const stats = last.message_stats;
        const {memory} = last;
        return [
            title('Overview'),
            h('ul', {class: 'tiles'},
                tile('In', f.rate(stats.publish_details.rate), f.short(stats.publish) + ' published total'
                    + (last.counters.parkedMessages > 0 ? ', ' + f.short(last.counters.parkedMessages) + ' blocked' : '')),
                tile('Out', f.rate(stats.deliver_get_details.rate), f.short(stats.deliver_get) + ' total'),
                tile('Acknowledged', f.rate(stats.ack_details.rate), f.short(stats.ack) + ' total'),
                tile('Ready', f.short(last.queue_totals.messages_ready), 'messages'),
                tile('Unacknowledged', f.short(last.queue_totals.messages_unacknowledged), 'messages'),
                tile('Blocked messages', f.short(last.counters.parkedMessages), 'waiting for capacity')),
            blockedPanel(why, last),
            incidentPanels({...why, backlogs: why.backlogs.filter(each => each.incident)}),
            linksPanel(why),
            unhealthy.length > 0 && attentionPanel(unhealthy),
            historyCharts(history, {stats, totals: last.queue_totals, blocked: last.counters.parkedMessages}, context),
            h('div', {class: 'two'},
                panel('Broker', detailList([
                    ['Version', last.product_name + ' ' + last.product_version],
                    ['Node', last.node],
                    ['Uptime', f.duration(last.uptime)],
                    ['Message memory', meter(
                        memory.message_bytes / Math.max(1, memory.message_limit_bytes),
                        f.bytes(memory.message_bytes) + ' of ' + f.bytes(memory.message_limit_bytes), 'used')],
                    ...disks.map(each => ['Disk' + f.onShard(each),
                        meter(each.used / Math.max(1, each.capacity), f.bytes(each.used) + ' of ' + f.bytes(each.capacity), 'used')]),
                    ['Connections', h('a', {href: '#/connections'}, f.count(last.object_totals.connections))],
                    ['Queues', h('a', {href: '#/queues'}, f.count(last.object_totals.queues))],
                    ['Exchanges', h('a', {href: '#/exchanges'}, f.count(last.object_totals.exchanges))],
                    ['Consumers', f.count(last.object_totals.consumers)],
                ])),
                panel('Health', health(last))),
            unrouted.length > 0 && unroutedPanel(unrouted),
            panel('Listeners', table({
                caption: 'Listeners', rows: last.listeners, key: each => each.name + each.protocol + each.port,
                columns: [
                    {name: 'Name', slim: true, cell: each => each.name},
                    {name: 'Protocol', cell: each => each.protocol.toUpperCase()},
                    {name: 'Address', cell: each => each.ip_address},
                    {name: 'Port', number: true, cell: each => String(each.port)},
                ],
            })),
            panel('Recent events', eventTable(events), h('p', null, h('a', {href: '#/events'}, 'All events'))),
        ];
    },
});

/** Covers the queues that the flow map selects: the blocking, the fullest and the busiest. */
const attentionPanel = (/** @type {FlowQueue[]} */ rows) => panel('Queues that need attention', table({
    caption: 'Queues that are paused or have a problem', key: each => each.vhost + '\n' + each.name,
    rows: rows.toSorted((a, b) => b.problems.length - a.problems.length).slice(0, ATTENTION_ROWS),
    columns: [
        {name: 'Queue', cell: each => h('a', {href: link('queues', each.vhost, each.name)}, each.subscription ?? each.name)},
        {name: 'State', cell: queueHealth},
        {name: 'Virtual host', wide: true, cell: each => each.vhost},
        {name: 'Messages', number: true, cell: each => f.count(each.messages)},
    ],
}));

const unroutedPanel = (/** @type {UnroutedAddress[]} */ rows) => panel('Messages that reached no queue', table({
    caption: 'Persistent messages that reached no queue, by address', rows: rows.slice(0, UNROUTED_ROWS),
    key: each => [each.vhost, each.kind, each.address].join('\n'),
    columns: [
        {name: 'Address', cell: each => each.address},
        {name: 'Kind', cell: each => each.kind},
        {name: 'Virtual host', wide: true, cell: each => each.vhost},
        {name: 'Messages', number: true, cell: each => f.count(each.messages)},
        {name: 'Latest', wide: true, cell: each => f.dateTime(each.last_at)},
    ],
}));

function health(/** @type {OverviewInfo} */ last) {
    const lag = Math.max(0, ...last.loops.map(loop => loop.lagNanos)) / 1e6;
    const {counters, standby} = last;
    const recoveryPoint = standby && (standby.missing ? 'The standby has reported no copy'
        : 'The recovery point of the standby is ' + f.duration(standby.recovery_point_age_ms) + ' old');
    const row = (good, yes, no, href) => h('li', null, good ? chip('good', yes)
        : [chip('warn', no), href && [' ', h('a', {href}, 'details')]]);
    return h('ul', {class: 'plain-list'},
        row(!last.resource_alarm, 'No memory or disk alarm', last.resource_alarm && 'Resource alarm: ' + last.resource_alarm.reason),
        row(counters.parkedMessages === 0, 'No blocked messages',
            f.plural(counters.parkedMessages, 'message') + ' (' + f.bytes(counters.parkedBytes) + ') blocked',
            '#/addresses?sort=waiting_producers&reverse=true'),
        counters.producersBlocked > 0 && row(false, '', f.blockedProducers(counters.producersBlocked), '#/why'),
        row(last.blocked_links === 0, 'No blocked bridges', f.plural(last.blocked_links, 'blocked link'), '#/links'),
        row(last.incidents === 0, 'No unhealthy flows', f.plural(last.incidents, 'unhealthy flow'), '#/why'),
        row(!counters.slowConsumers, 'No slow consumers',
            f.plural(counters.slowConsumers, 'slow consumer'),
            '#/events?kind=slow_consumer'),
        standby && row(!standby.missing && standby.recovery_point_age_ms < STANDBY_AGE_MS, recoveryPoint, recoveryPoint),
        standby?.configuration_differs && row(false, '', 'The configuration of the standby differs; the log names the keys'),
        standby?.fenced && row(false, '', 'This site is fenced, and serves no clients'),
        standby?.superseded && row(false, '', 'The other site was promoted; restart this one to make it the standby'),
        row(lag < LAG_MS, 'Event loop lag is below ' + LAG_MS + ' ms', 'Event loop lag is ' + Math.round(lag) + ' ms'),
        row(!counters.failedChecks, 'No failed periodic checks', f.plural(counters.failedChecks, 'check') + ' failed: see the log'));
}
