// SVG time-series charts, with an equivalent table for accessibility.

import {h} from './dom.js';
import * as f from './format.js';

const WIDTH = 640;
const HEIGHT = 200;
const LEFT = 58;
const BOTTOM = 22;
const TOP = 10;
const RIGHT = 8;

const MAX_STEPS = 5;

/** Returns integer axis ticks from 0 to at least `max`, spaced by 1, 2 or 5 times a power of ten. */
function axisTicks(max) {
    const min = Math.max(1, max / MAX_STEPS);
    const power = 10 ** Math.floor(Math.log10(min));
    const step = [1, 2, 5, 10].map(each => each * power).find(each => each >= min * 0.999);
    return Array.from({length: Math.ceil(max / step * 0.999) + 1}, (_, i) => i * step);
}

/**
 * @param samples [{at, …}], oldest first
 * @param lines [{name, of(sample), key}]: the key selects the colour and dash pattern
 * @param format formats a value
 * @param unit the suffix of axis labels
 */
export function chart({heading, samples, lines, format, unit = '', spanMs, min = 1}) {
    const to = samples.length ? samples.at(-1).at : Date.now();
    const from = to - spanMs;
    const shown = samples.filter(each => each.at >= from - 5000);
    const levels = axisTicks(Math.max(min, ...shown.flatMap(sample => lines.map(line => line.of(sample)))));
    const max = levels.at(-1);
    const x = at => LEFT + (WIDTH - LEFT - RIGHT) * (at - from) / spanMs;
    const y = value => TOP + (HEIGHT - TOP - BOTTOM) * (1 - value / max);
    const now = shown.at(-1);
    const minutes = Math.round(spanMs / 60_000);
    const ticks = minutes % 6 === 0 ? 6 : 5;
    return h('figure', {class: 'chart'},
        h('figcaption', null,
            h('h2', null, heading),
            h('ul', {class: 'legend'}, lines.map(line => h('li', {key: line.key},
                h('svg', {viewBox: '0 0 22 8', width: '22', height: '8', 'aria-hidden': 'true', class: 'line ' + line.key},
                    h('path', {d: 'M1 4H21'})),
                line.name, ' ', h('b', null, now ? format(line.of(now)) : '–'))))),
        h('svg', {
            viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: 'img',
            'aria-label': heading + ', the last ' + minutes + ' minutes: now '
                + lines.map(line => line.name + ' ' + (now ? format(line.of(now)) : 'unknown')).join(', '),
        },
            levels.map((level, i) => h('g', {key: 'level' + i, class: 'grid'},
                h('path', {d: `M${LEFT} ${y(level)}H${WIDTH - RIGHT}`}),
                h('text', {x: LEFT - 6, y: y(level) + 4, 'text-anchor': 'end'}, f.round(level) + unit))),
            Array.from({length: ticks + 1}, (_, i) => h('text', {
                key: 'minute' + i, class: 'tick', x: LEFT + (WIDTH - LEFT - RIGHT) * i / ticks, y: HEIGHT - 5,
                'text-anchor': i === 0 ? 'start' : i === ticks ? 'end' : 'middle',
            }, i === ticks ? 'now' : '−' + minutes * (ticks - i) / ticks + ' min')),
            lines.map(line => h('path', {key: line.key, class: 'line ' + line.key, d: path(shown, line, x, y, from)}))),
        h('details', {class: 'numbers'}, h('summary', null, 'Show as table'), numbers(heading, shown, lines, format)));
}

function path(samples, line, x, y, from) {
    let d = '';
    let down = false;
    for (const sample of samples) {
        if (sample.at < from) {
            continue;
        }
        d += (down ? 'L' : 'M') + x(sample.at).toFixed(1) + ' ' + y(line.of(sample)).toFixed(1);
        down = true;
    }
    return d || 'M0 0';
}

function numbers(heading, samples, lines, format) {
    const every = Math.max(1, Math.floor(samples.length / 10));
    const rows = samples.filter((_, i) => (samples.length - 1 - i) % every === 0).reverse();
    return h('table', null, h('caption', {class: 'sr-only'}, heading),
        h('thead', null, h('tr', null, h('th', {scope: 'col'}, 'Time'),
            lines.map(line => h('th', {scope: 'col', class: 'number'}, line.name)))),
        h('tbody', null, rows.map(row => h('tr', {key: String(row.at)}, h('th', {scope: 'row'}, f.clock(row.at)),
            lines.map(line => h('td', {class: 'number'}, format(line.of(row))))))));
}
