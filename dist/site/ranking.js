// Answers the queries in the search worker. In Material 8.2, one common word in a heading outweighs all other words of a question,
// so the theme's own code, which follows this script, supplies only its stemmer.
//
// The score of a page is the sum of four parts, in each of which rare words count most: its whole text and its best section (both BM25),
// its keywords, and the key phrase that the query matches best. Adjacent words also count as a pair.
({weights, keywords, synonyms}) => {
  const SETUP = 0, READY = 1, RESULT = 3;
  const SATURATION = 1.2, LENGTH_NORMALIZATION = 0.75;
  // An occurrence in a heading counts as this many in the text.
  const HEADING = 4;
  // The weights of a pair, and of a word that is in no title or keyword and thus rarely the subject of a question.
  const PAIR = 0.4, INCIDENTAL = 0.5;
  const KEYWORDS = 1.2, PHRASE = 1.2;
  const PAGES_SHOWN = 20, SECTIONS_SHOWN = 5;
  const WORD = /[\p{L}\p{N}]+/gu;
  const STOP_WORDS = new Set(`a about am an and any anyone are as at be been being but by can could d did do does doing for from get gets getting got had has
    have having he how i if in into is it its just ll m may me might my need of on or our please possible re s should so some that the their
    them then there these they this those to us ve via want was way we were what when which while will with would you your`.split(/\s+/));

  const stems = new Map(), preferred = new Map(), pages = new Map(), frequencies = new Map(), subjects = new Set();
  const stem = word => stems.get(word) ?? stems.set(word, lunr.stemmer(new lunr.Token(word)).toString()).get(word);
  const sum = (items, valueOf) => items.reduce((total, item) => total + valueOf(item), 0);

  /** Returns the stems of a text, with each synonym replaced. A small number is the user's own example, unlike an error code. */
  function wordsOf(text) {
    const words = text.toLowerCase().replace(/\b\w+n['’]t\b/g, 'not').match(WORD) ?? [], result = [];
    for (let i = 0; i < words.length;) {
      const length = [3, 2].find(n => i + n <= words.length && preferred.has(words.slice(i, i + n).map(stem).join(' '))) ?? 1;
      const key = words.slice(i, i + length).map(stem).join(' ');
      if (length > 1 || !STOP_WORDS.has(words[i]) && !/^\d\d?$/.test(key)) {
        result.push(preferred.get(key) ?? key);
      }
      i += length;
    }
    return result;
  }

  const withPairs = words => [...words, ...words.slice(1).map((word, i) => [words[i], word].sort().join('+'))];
  const rarity = term => 2 + Math.log(pages.size / (frequencies.get(term) ?? 1));
  const importance = term => rarity(term) * (term.includes('+') ? PAIR : subjects.has(term) ? 1 : INCIDENTAL);

  class Text {
    counts = new Map();
    length = 0;

    add(words, weight) {
      withPairs(words).forEach(term => this.counts.set(term, (this.counts.get(term) ?? 0) + weight));
      this.length += words.length;
    }

    score(terms, averageLength) {
      const half = SATURATION * (1 + LENGTH_NORMALIZATION * (this.length / averageLength - 1));
      return sum(terms, term => this.counts.has(term) ? importance(term) / (1 + half / this.counts.get(term)) : 0);
    }
  }

  let pageLength, sectionLength, spellings;

  function index(entries) {
    for (const group of synonyms) {
      const keys = group.map(each => each.toLowerCase().match(WORD).map(stem).join(' '));
      keys.forEach(key => preferred.set(key, keys[0]));
    }
    for (const entry of entries) {
      const [path, anchor] = entry.location.split('#'), title = wordsOf(entry.title);
      if (!anchor) {
        const phrases = [title, ...(keywords[path] ?? []).map(wordsOf)];
        const weight = Object.entries(weights).find(([prefix]) => path.startsWith(prefix))[1];
        pages.set(path, {entry, weight, phrases, keywords: new Set(phrases.flatMap(withPairs)), text: new Text(), sections: []});
        continue;
      }
      const page = pages.get(path), section = {entry, text: new Text()}, words = wordsOf(entry.text);
      for (const text of [page.text, section.text]) {
        text.add(title, HEADING);
        text.add(words, 1);
      }
      page.sections.push(section);
    }
    const all = [...pages.values()];
    for (const page of all) {
      new Set([...page.text.counts.keys(), ...page.keywords]).forEach(term => frequencies.set(term, (frequencies.get(term) ?? 0) + 1));
      page.keywords.forEach(term => subjects.add(term));
    }
    spellings = lunr.TokenSet.fromArray([...stems.keys()].filter(word => subjects.has(wordsOf(word)[0])).sort());
    const words = sum(all, page => page.text.length);
    pageLength = words / all.length;
    sectionLength = words / sum(all, page => page.sections.length);
  }

  /** Repairs each unknown word: it splits a name such as prefetchCount, completes the last word, or corrects one letter of a keyword. */
  function parse(query) {
    const frequency = word => frequencies.get(wordsOf(word)[0]) ?? 0;
    return wordsOf(query.replace(WORD, (word, offset) => {
      if (frequency(word) || !wordsOf(word).length) {
        return word;
      }
      const lower = word.toLowerCase(), last = offset + word.length === query.length;
      const completions = last ? [...stems.keys()].filter(each => each.startsWith(lower) && frequency(each)) : [];
      const corrections = /^[a-z]{6,}$/.test(lower) ? spellings.intersect(lunr.TokenSet.fromFuzzyString(lower, 1)).toArray() : [];
      return [...completions, ...corrections].sort((a, b) => frequency(b) - frequency(a))[0] ?? word.replace(/(?<=\p{Ll})(?=\p{Lu}\p{Ll})/gu, ' ');
    }));
  }

  /** A phrase counts in full only if the query has all its words. */
  function phraseScore(phrase, words) {
    const matched = sum(phrase.filter(word => words.includes(word)), rarity);
    return matched && matched * (matched / sum(phrase, rarity)) ** 2;
  }

  function search(query) {
    const words = parse(query), terms = [...new Set(withPairs(words))];
    const highlight = text => text.replace(/\S+/g, token => {
      const escaped = token.replace(/[&<>]/g, character => `&#${character.charCodeAt(0)};`);
      return wordsOf(token).some(word => words.includes(word)) ? `<mark data-md-highlight>${escaped}</mark>` : escaped;
    });
    const result = ({location, title, text}, score) => ({location, title: highlight(title), text: highlight(text.slice(0, 400)), score, terms: {}});
    return [...pages.values()].map(page => {
      const sections = page.sections.map(({entry, text}) => ({entry, score: text.score(terms, sectionLength)}))
        .filter(section => section.score).sort((a, b) => b.score - a.score).slice(0, SECTIONS_SHOWN);
      const score = page.text.score(terms, pageLength) + (sections[0]?.score ?? 0)
        + KEYWORDS * sum(terms.filter(term => page.keywords.has(term)), importance)
        + PHRASE * Math.max(...page.phrases.map(phrase => phraseScore(phrase, words)));
      return {page, sections, score: score * page.weight};
    }).filter(({score}) => score).sort((a, b) => b.score - a.score).slice(0, PAGES_SHOWN).map(({page, sections, score}) => {
      // The first section is the page's introduction. The theme folds the results that score less than their page.
      const introduction = page.sections[0]?.entry ?? page.entry;
      return [result({...page.entry, text: introduction.text}, score),
        ...sections.flatMap(({entry}, i) => entry === introduction ? [] : [result(entry, i ? 0 : score)])];
    });
  }

  self.addEventListener('message', event => {
    event.stopImmediatePropagation();
    const {type, data} = event.data;
    if (type === SETUP) {
      index(data.docs);
    }
    self.postMessage(type === SETUP ? {type: READY} : {type: RESULT, data: {items: search(data)}});
  });
}
