// The address list: limits, usage and blocked producers.

import {h} from '../dom.js';
import * as api from '../api.js';
import * as f from '../format.js';
import {exchangeName, usageOf, usageMeter, filters, listOrder, describeLimits, listQuery, pager, panel, table, title} from '../components.js';
import {flowLink} from './why.js';

const ORDER = {sort: 'waiting_producers', reverse: true};

export const addresses = {
    title: () => 'Addresses',

    load({params}, signal) {
        const vhost = params.get('vhost');
        return api.get((vhost ? api.path('addresses', vhost) : '/api/addresses') + api.query(listQuery(params, ORDER)), signal);
    },

    view: (data, {params, setParams, hosts}) => [
        title('Addresses'),
        h('p', {class: 'muted'}, 'Lists all queues, and the exchanges and virtual hosts that have limits.'
            + ' Limits set by queue arguments are shown on the queue page.'),
        filters(params, setParams, hosts, 'Name'),
        panel('All addresses', table({
            caption: 'Addresses', rows: data.items, key: each => each.kind + ' ' + each.vhost + ' ' + each.address,
            empty: 'No addresses.', order: listOrder(params, setParams, ORDER, ['address', 'kind', 'vhost']),
            columns: [
                {name: 'Address', sort: 'address', cell: each => h('a', {href: flowLink(each)},
                    each.kind === 'virtual host' ? each.vhost : exchangeName(each.address))},
                {name: 'Kind', sort: 'kind', cell: each => each.kind},
                {name: 'Virtual host', sort: 'vhost', wide: true, cell: each => each.vhost},
                {name: 'Blocked', sort: 'waiting_producers', number: true, cell: each => f.count(each.waiting.length)},
                {name: 'Usage', cell: each => usageMeter(each, true)},
                {name: 'Limit', wide: true, cell: each => h('span', {class: 'text'}, usageOf(each) === null ? '' : describeLimits(each.limits))},
                {name: 'Bytes', sort: 'used_bytes', number: true, cell: each => f.bytes(each.used_bytes)},
                {name: 'Messages', sort: 'used_messages', number: true, cell: each => f.count(each.used_messages)},
                {name: 'Dropped', sort: 'dropped_messages', number: true, wide: true, cell: each => f.count(each.dropped_messages)},
                {name: 'Rejected', sort: 'refused_messages', number: true, wide: true, cell: each => f.count(each.refused_messages)},
            ],
        }), pager(data, setParams, 'addresses')),
    ],
};
