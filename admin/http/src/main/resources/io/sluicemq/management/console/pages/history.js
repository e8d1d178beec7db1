// The rate and depth charts, from the broker's history of the last hour.

import {h} from '../dom.js';
import * as api from '../api.js';
import * as f from '../format.js';
import {chart} from '../chart.js';

const PERIODS = [['60', 'last hour'], ['15', 'last 15 minutes'], ['5', 'last 5 minutes']];

/** Returns the history with times on the browser's clock. It is fetched only when the broker has a new sample. */
export async function loadHistory(/** @type {HistoryPath} */ path, state, signal) {
    if (!state.history || Date.now() >= state.history.expires) {
        const {now, interval_ms: interval, samples} = await api.get(path, signal);
        const offset = Date.now() - now;
        state.history = {
            samples: samples.map(each => ({...each, at: each.at + offset})),
            expires: samples.length === 0 ? 0 : samples.at(-1).at + offset + interval,
        };
    }
    return state.history.samples;
}

/** The second parameter has the live values, which become the last point. */
export function historyCharts(/** @type {TrafficPoint[]} */ history, /** @type {{stats: MessageStats, totals: QueueTotals, blocked?: number}} */ {stats, totals, blocked}, {params, setParams}) {
    const minutes = PERIODS.find(([each]) => each === params.get('minutes'))?.[0] ?? PERIODS[0][0];
    const samples = [...history, {
        at: Date.now(),
        publish_rate: stats.publish_details.rate,
        deliver_rate: stats.deliver_get_details.rate,
        ack_rate: stats.ack_details.rate,
        messages_ready: totals.messages_ready,
        messages_unacknowledged: totals.messages_unacknowledged,
        messages_blocked: blocked ?? null,
    }];
    const draw = (options, lines) => h('div', {class: 'panel'}, chart({
        ...options, samples, spanMs: Number(minutes) * 60_000, min: 10,
        lines: lines.filter(([, field]) => samples[0][field] !== null)
            .map(([name, field], i) => ({name, key: 's' + (i + 1), of: each => each[field]})),
    }));
    return h('section', {key: 'charts', 'aria-label': 'Charts'},
        h('div', {class: 'filters'}, h('label', null, h('span', null, 'Chart period'),
            h('select', {name: 'minutes', value: minutes, onchange: event => setParams({minutes: event.target.value}, true)},
                PERIODS.map(([value, text]) => h('option', {value, key: value}, text))))),
        h('div', {class: 'two'},
            draw({heading: 'Messages per second', format: f.rate, unit: '/s'},
                [['In', 'publish_rate'], ['Out', 'deliver_rate'], ['Acknowledged', 'ack_rate']]),
            draw({heading: 'Queued messages', format: f.short},
                [['Ready', 'messages_ready'], ['Unacknowledged', 'messages_unacknowledged'], ['Blocked', 'messages_blocked']])));
}
