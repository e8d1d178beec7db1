// The state of bridges and federations, with the causes that other brokers report.

import {h} from '../dom.js';
import * as f from '../format.js';
import {chip, panel, table} from '../components.js';

export const linkId = each => [each.vhost, each.name, each.peer, each.direction].join('\0');

export const stateText = each => each.state.replace('-', ' ');

/** Whether a consumer is the local end of a link, which has its own node on the flow map. */
export const isLinkConsumer = ({consumer_tag: tag, queue}, links) => links.some(each => each.vhost === queue.vhost
    && each.queue === queue.name && (tag === 'link ' + each.name || tag.startsWith('link ' + each.name + ' from ')));

/** Returns null if there are no links. */
export function linksPanel({links, links_omitted: omitted}) {
    return links.length === 0 ? null : panel('Links to other brokers', table({
        caption: 'Links by queue', rows: links, key: each => linkId(each) + each.queue, empty: 'No links.',
        columns: [
            {name: 'Link', cell: each => each.kind + ' ' + each.name},
            {name: 'Queue', cell: each => each.queue ?? ''},
            {name: 'Peer', cell: each => (each.direction === 'out' ? 'to ' : 'from ') + each.peer},
            {name: 'State', cell: each => chip(each.blocked ? 'bad' : each.state === 'flowing' ? 'good' : 'neutral', stateText(each))},
            {name: 'For', number: true, cell: each => f.duration(each.since_ms)},
            {name: 'Messages', number: true, cell: each => f.count(each.messages)},
            {name: 'In doubt', number: true, cell: each => f.count(each.in_doubt)},
            {name: 'Cause', cell: each => h('span', {class: 'text'}, each.reasons.join(' → '))},
        ],
    }), omitted > 0 && h('p', {class: 'muted'}, 'And ' + f.plural(omitted, 'link') + ' more; run ', h('code', null, 'sluicemq get links')));
}
