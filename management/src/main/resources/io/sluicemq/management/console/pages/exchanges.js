// Exchange list and details.

import {h} from '../dom.js';
import * as api from '../api.js';
import * as f from '../format.js';
import {
    argumentsOf, showDialog, exchangeLink, exchangeName, detailList, usageMeter, filters, describeLimits, link, listOrder, listQuery, readOnlyHint, pager, panel,
    table, title,
} from '../components.js';
import {publishFields, publish} from './actions.js';
import {explainBlocking} from './why.js';

const ORDER = {sort: 'name', reverse: false};
const MAX_ITEMS = 200;

export const exchanges = {
    title: () => 'Exchanges',

    load({params}, signal) {
        const vhost = params.get('vhost');
        return api.get((vhost ? api.path('exchanges', vhost) : '/api/exchanges') + api.query(listQuery(params, ORDER)), signal);
    },

    view: (data, {params, setParams, hosts}) => [
        title('Exchanges'),
        filters(params, setParams, hosts, 'Name'),
        panel('All exchanges', table({
            caption: 'Exchanges', rows: data.items, key: each => each.vhost + ' ' + each.name, empty: 'No exchanges.',
            order: listOrder(params, setParams, ORDER, ['name', 'vhost', 'type']),
            columns: [
                {name: 'Name', sort: 'name', cell: each => h('a', {href: exchangeLink(each.vhost, each.name)}, exchangeName(each.name))},
                {name: 'Type', sort: 'type', cell: each => each.type},
                {name: 'Virtual host', sort: 'vhost', wide: true, cell: each => each.vhost},
                {name: 'Bindings', sort: 'bindings', number: true, cell: each => each.name === '' ? h('span', {class: 'muted'}, 'every queue') : f.count(each.bindings)},
                {name: 'Durability', wide: true, cell: each => each.durable ? 'durable' : 'transient'},
            ],
        }), pager(data, setParams, 'exchanges')),
    ],
};

const named = segment => segment === 'amq.default' ? '' : segment;

export const exchange = {
    title: ({rest}) => 'Exchange ' + exchangeName(named(rest[1])),

    async load({route, me}, signal) {
        const [vhost, segment] = route.rest;
        const name = named(segment);
        const info = await api.get(api.exchangePath(vhost, name), signal);
        const [bindings, addresses] = await Promise.all([
            name === '' ? [] : api.get(api.exchangePath(vhost, name, 'bindings', 'source'), signal),
            name === '' || me.role === 'management' ? [] : api.get(api.path('addresses', vhost, name), signal).catch(e => {
                if (e.status === 404) {
                    return []; // the exchange has no limit
                }
                throw e;
            }),
        ]);
        return {info, bindings, addresses: addresses.filter(each => each.kind === 'exchange')};
    },

    view({info, bindings, addresses}, {canOperate, done}) {
        const [address] = addresses;
        const {name, vhost} = info;
        return [
            title(['Exchange ', h('span', {class: 'name'}, exchangeName(name))], h('div', {class: 'actions'},
                h('a', {class: 'button', href: link('flow', 'exchange', vhost, name === '' ? 'amq.default' : name)}, 'Show in flow map'),
                !canOperate ? readOnlyHint() : h('button', {type: 'button', onclick: () => showDialog({
                    heading: 'Publish a test message', button: 'Publish', fields: publishFields(''),
                    action: values => publish(vhost, name, values), done,
                })}, 'Publish…'))),
            addresses.filter(each => each.waiting.length > 0).map(explainBlocking),
            panel('Details', detailList([
                ['Virtual host', vhost],
                ['Type', info.type],
                ['Durability', info.durable ? 'durable' : 'transient'],
                info.auto_delete && ['Auto-delete', 'when the last binding is removed'],
                info.internal && ['Internal', 'only other exchanges publish to it'],
                ['Arguments', argumentsOf(info.arguments)],
                address && ['Limits', describeLimits(address.limits)],
                ...addresses.map(each => ['Usage' + f.onShard(each), usageMeter(each)]),
            ])),
            panel('Bindings', name === ''
                ? h('p', null, 'Routes to the queue whose name is the routing key.')
                : table({
                    caption: 'Bindings', rows: bindings.slice(0, MAX_ITEMS),
                    key: each => each.destination_type + ' ' + each.destination + ' ' + each.properties_key,
                    empty: 'No bindings.',
                    columns: [
                        {name: 'To', cell: each => h('a', {href: each.destination_type === 'queue'
                            ? link('queues', vhost, each.destination) : exchangeLink(vhost, each.destination)}, each.destination)},
                        {name: 'Kind', cell: each => each.destination_type},
                        {name: 'Key', cell: each => h('code', null, each.routing_key)},
                        {name: 'Arguments', wide: true, cell: each => argumentsOf(each.arguments, '')},
                    ],
                }), bindings.length > MAX_ITEMS && h('p', {class: 'muted'}, 'And ' + f.count(bindings.length - MAX_ITEMS) + ' more.')),
        ];
    },
};
