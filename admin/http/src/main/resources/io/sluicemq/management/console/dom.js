// A minimal virtual DOM. Patching reuses nodes, which preserves focus, scroll position and typed input. Strings always
// become text nodes, so client-supplied names and headers cannot inject markup.

const SVG = 'http://www.w3.org/2000/svg';

/** Creates a virtual element. Attributes may include onX handlers and a `key` that is unique among siblings. */
export function h(tag, attributes, ...children) {
    return {tag, attributes: attributes || {}, children: flat(children, [])};
}

function flat(children, into) {
    for (const child of children) {
        if (Array.isArray(child)) {
            flat(child, into);
        } else if (child !== null && child !== undefined && child !== false && child !== true) {
            into.push(typeof child === 'object' ? child : String(child));
        }
    }
    return into;
}

/** Updates the children of `parent` to match the virtual nodes. */
export function patch(parent, children) {
    const focused = document.activeElement;
    reconcile(parent, flat([children], []));
    if (focused && focused !== document.activeElement && focused.isConnected && document.activeElement === document.body) {
        focused.focus({preventScroll: true});
    }
}

const kind = node => node.nodeType === Node.TEXT_NODE ? '#text' : node.vnode ? node.vnode.tag : node.nodeName;

function reconcile(parent, wanted) {
    const keyed = new Map();
    const unkeyed = [];
    for (const node of parent.childNodes) {
        const key = node.vnode && node.vnode.attributes.key;
        if (key !== undefined) {
            keyed.set(key, node);
        } else {
            unkeyed.push(node);
        }
    }
    const chosen = wanted.map(each => {
        const tag = typeof each === 'string' ? '#text' : each.tag;
        const key = typeof each === 'string' ? undefined : each.attributes.key;
        if (key !== undefined) {
            const found = keyed.get(key);
            if (found && kind(found) === tag) {
                keyed.delete(key);
                return found;
            }
            return null;
        }
        const at = unkeyed.findIndex(node => kind(node) === tag);
        return at < 0 ? null : unkeyed.splice(0, at + 1)[at];
    });
    const kept = new Set(chosen);
    for (const node of [...parent.childNodes]) {
        if (!kept.has(node)) {
            node.remove();
        }
    }
    let at = parent.firstChild;
    wanted.forEach((each, i) => {
        const node = chosen[i] || create(each, parent);
        if (node === at) {
            at = at.nextSibling;
        } else {
            parent.insertBefore(node, at);
        }
        update(node, each);
    });
}

function create(each, parent) {
    if (typeof each === 'string') {
        return document.createTextNode(each);
    }
    const inSvg = each.tag === 'svg' || parent.namespaceURI === SVG;
    const node = inSvg ? document.createElementNS(SVG, each.tag) : document.createElement(each.tag);
    node.vnode = {tag: each.tag, attributes: {}};
    return node;
}

function update(node, each) {
    if (typeof each === 'string') {
        if (node.data !== each) {
            node.data = each;
        }
        return;
    }
    const before = node.vnode.attributes;
    for (const name in before) {
        if (!(name in each.attributes)) {
            set(node, name, null, before[name]);
        }
    }
    if (!each.attributes.opaque) {
        reconcile(node, each.children); // a select needs its options before its value is set
    }
    for (const name in each.attributes) {
        set(node, name, each.attributes[name], before[name]);
    }
    node.vnode = each;
}

function set(node, name, value, before) {
    if (name === 'key' || name === 'opaque') {
        return;
    }
    if (name.startsWith('on')) {
        node[name] = value || null;
    } else if (name === 'value' || name === 'checked') {
        if (value !== before) { // preserve user input
            node[name] = value === null ? '' : value;
        }
    } else if (name === 'style') {
        for (const property in {...before, ...value}) {
            const text = value && value[property];
            if (text === undefined || text === null) {
                node.style.removeProperty(property);
            } else if (!before || before[property] !== text) {
                node.style.setProperty(property, text);
            }
        }
    } else if (value === null || value === undefined || value === false) {
        if (before !== undefined) {
            node.removeAttribute(name);
        }
    } else if (value !== before) {
        node.setAttribute(name, value === true ? '' : value);
    }
}

let announcedAt = 0;

/** Announces text to screen readers. */
export function announce(text) {
    announcedAt = Date.now();
    const region = document.getElementById('announcer');
    region.textContent = '';
    requestAnimationFrame(() => { region.textContent = text; });
}

/** Like announce, but drops the text if another announcement was made recently. */
export function announceThrottled(text, seconds = 15) {
    if (Date.now() - announcedAt > seconds * 1000) {
        announce(text);
    }
}
