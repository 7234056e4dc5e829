/**
 * Parses a selector. It refuses what could never be true because of its types, so that the mistake shows when the
 * consumer attaches. Source: Jakarta Messaging 3.1 §3.8.1.1.
 */
import { LIMITS } from '../../base/index.ts';
import {
  arithmetic,
  comparison,
  field,
  isNull,
  junction,
  listTest,
  literal,
  not,
  textTest,
  converted,
  type Expression,
  type Unlike,
} from './expressions.ts';
import { likeMatcher } from './like.ts';
import { hasHyphenatedName, HYPHEN_ADVICE, mistakeIn, type Mistake } from './mistakes.ts';
import { SelectorSyntaxError, tokensOf, type Token } from './tokens.ts';

/** A term is a name or a literal. The list of IN and the pattern of LIKE don't count. */
const [TERMS_MAX, NESTING_MAX] = [200, 200] as const;

/**
 * `subscription`: as in journal format 4. `revised`: as in format 5, which adds `%`, and makes a comparison of different
 * types false. Both servers may evaluate these two, so their limits and steps never change. `queue`: like `revised`, but
 * only for the active server. It may be longer, and `a = 'x' OR a = 'y'` counts as `a IN ('x', 'y')`.
 */
export type SelectorUse = 'subscription' | 'revised' | 'queue';

/** The steps for one character, for all patterns of a selector that may read a whole text. */
const SEARCH_STEPS_MAX = 64;

/** A term takes as long as this many steps of LIKE. */
export const TERM_STEPS = 16;
/** Two texts are compared much faster than they are searched. */
const COMPARISON_STEPS = 1 / 32;

/** Work that depends on the length of a text. */
export type Scan = Readonly<{ operand: Expression; stepsPerCharacter: number; readMax?: number }>;

export class SelectorLimitError extends Error {
  override name = 'SelectorLimitError';
}

const NOUNS = { condition: 'a condition', number: 'a number', text: 'text', field: 'a name' } as const;

/** Has a method for each level of precedence, from the lowest to the highest. */
export class Parser {
  terms = 0;
  /** The steps that the patterns take, however long the text is. */
  patternSteps = 0;
  readonly scans: Scan[] = [];
  firstMistake: Mistake | null = null;
  /** A mistake because of which the current branch of OR is never true; at the end, the whole selector. */
  fatalMistake: Mistake | null = null;
  /** A field is used as a number or as a truth value. */
  hasTypedField = false;
  readonly #convertsText: boolean;
  readonly #isRevised: boolean;
  readonly #unlike: Unlike;
  readonly #tokens: readonly Token[];
  readonly #end: Token;
  readonly #joinsLists: boolean;
  #patternLength = 0;
  #index = 0;
  #nesting = 0;
  #predicates = 0;
  #searchSteps = 0;

  constructor(text: string, use: SelectorUse, convertsText: boolean) {
    this.#convertsText = convertsText;
    this.#joinsLists = use === 'queue';
    this.#isRevised = use !== 'subscription';
    this.#unlike = this.#isRevised ? false : null;
    this.#tokens = tokensOf(text);
    this.#end = { kind: 'symbol', value: '', at: text.length, source: '' };
  }

  selector(): Expression {
    if (this.#next === this.#end) return literal(true);
    const expression = this.#or();
    if (this.#next !== this.#end) throw this.#expected('AND, OR or another operator');
    return this.#as(expression, 'condition', 0);
  }

  #or(): Expression {
    const { at } = this.#next;
    const outer = this.#takeFatalMistake();
    let left = this.#and();
    let inAll = this.#takeFatalMistake();
    const lists = left.list === undefined ? [] : [left.list];
    while (this.#take('OR') !== null) {
      left = this.#as(left, 'condition', at);
      const { terms } = this;
      const right = this.#typed('condition', () => this.#and());
      if (this.#takeFatalMistake() === null) inAll = null;
      const { list } = right;
      // Longer lists stay apart, or each level of nesting would copy them.
      const joined =
        this.#joinsLists && list?.texts.size === 1 && lists.find(({ name }) => name === list.name);
      if (joined) {
        for (const text of list.texts) joined.texts.add(text);
        this.terms = terms;
      } else {
        if (list !== undefined) lists.push(list);
        left = junction('OR', left, right);
      }
    }
    this.fatalMistake = outer ?? inAll;
    return left;
  }

  #and(): Expression {
    return this.#chain(['AND'], 'condition', () => this.#not(), junction);
  }

  #not(): Expression {
    if (this.#take('NOT') === null) return this.#checkedPredicate();
    const outer = this.#takeFatalMistake();
    const operand = this.#nested(() => this.#typed('condition', () => this.#not()));
    this.fatalMistake = outer ?? (this.fatalMistake?.result === 'unknown' ? this.fatalMistake : null);
    return not(operand);
  }

  #checkedPredicate(): Expression {
    const from = this.#index;
    const before = (this.#predicates += 1);
    try {
      const predicate = this.#predicate();
      // What is in parentheses has been checked.
      if (this.#predicates > before) return predicate;
      const mistake = mistakeIn(this.#tokens.slice(from, this.#index), predicate);
      this.firstMistake ??= mistake;
      if (mistake?.result !== 'varies') this.fatalMistake ??= mistake;
      return predicate;
    } catch (error) {
      if (error instanceof SelectorSyntaxError && hasHyphenatedName(this.#tokens.slice(from, from + 3)))
        throw new SelectorSyntaxError(error.at, `${error.message}. The ${HYPHEN_ADVICE}`);
      throw error;
    }
  }

  #takeFatalMistake(): Mistake | null {
    const { fatalMistake } = this;
    this.fatalMistake = null;
    return fatalMistake;
  }

  #predicate(): Expression {
    const { at } = this.#next;
    const left = this.#sum();
    const equality = this.#take('=', '<>');
    if (equality !== null) return this.#equality(equality, left, this.#comparedWith(left));
    const order = this.#take('<', '<=', '>', '>=');
    if (order !== null) return comparison(order, this.#as(left, 'number', at), this.#number(), this.#unlike);
    const isNullTest = this.#take('IS') !== null;
    const isNegated = this.#take('NOT') !== null;
    if (isNullTest) this.#require('NULL');
    else if (this.#take('BETWEEN') !== null) return this.#between(this.#as(left, 'number', at), isNegated);
    const test = isNullTest ? isNull(left) : this.#test(left, at);
    if (test === null && isNegated) throw this.#expected('BETWEEN, IN or LIKE');
    return test === null ? left : isNegated ? not(test) : test;
  }

  #equality(operator: '=' | '<>', left: Expression, right: Expression): Expression {
    const named = left.name === undefined ? right : left;
    const text = left.text ?? right.text;
    return this.#joinsLists && operator === '=' && named.name !== undefined && text !== undefined
      ? listTest(named, new Set<string>().add(text), this.#unlike)
      : comparison(operator, this.#converted(left, right.type), right, this.#unlike);
  }

  #comparedWith(left: Expression): Expression {
    const { at, kind } = this.#next;
    if (kind === 'quotedName' && left.type === 'field')
      throw new SelectorSyntaxError(at, 'text needs single quotes. If this is a name, put it in parentheses');
    if (left.type !== 'field') return this.#as(this.#sum(), left.type, at);
    const right = this.#sum();
    if (right.type === 'field') this.scans.push({ operand: right, stepsPerCharacter: COMPARISON_STEPS });
    return right;
  }

  /** Parses IN or LIKE, if one of them follows. */
  #test(left: Expression, at: number): Expression | null {
    const keyword = this.#take('IN', 'LIKE');
    if (keyword === null) return null;
    if (keyword === 'IN') return listTest(this.#as(left, 'text', at), this.#list(), this.#unlike);
    return textTest(this.#as(left, 'text', at), this.#pattern(left), this.#unlike);
  }

  #between(left: Expression, isNegated: boolean): Expression {
    const unlike = this.#unlike;
    const from = this.#number();
    this.#require('AND');
    const to = this.#number();
    // By this definition of JMS, text is neither between two numbers nor outside of them.
    if (isNegated && this.#isRevised)
      return junction('OR', comparison('<', left, from, unlike), comparison('>', left, to, unlike));
    const within = junction('AND', comparison('>=', left, from, unlike), comparison('<=', left, to, unlike));
    return isNegated ? not(within) : within;
  }

  #list(): Set<string> {
    this.#require('(');
    const texts = new Set([this.#text()]);
    while (this.#take(',') !== null) texts.add(this.#text());
    this.#require(')');
    return texts;
  }

  #pattern(operand: Expression): (text: string) => boolean {
    const { at } = this.#next;
    const pattern = this.#text();
    this.#patternLength += pattern.length;
    if (this.#patternLength > LIMITS.selectorBytes)
      throw new SelectorLimitError(`${LIMITS.selectorBytes} characters in patterns`);
    const escape = this.#take('ESCAPE') === null ? null : this.#text();
    if (escape !== null && Array.from(escape).length !== 1)
      throw new SelectorSyntaxError(at, 'ESCAPE needs exactly one character');
    const matcher = likeMatcher(pattern, escape);
    if (matcher === null) throw new SelectorSyntaxError(at, 'the pattern ends with its escape character');
    const { matches, stepsPerCharacter, readMax } = matcher;
    this.patternSteps += TERM_STEPS + pattern.length;
    // That covers a short pattern which reads only the start of the text.
    if (readMax === Infinity || stepsPerCharacter > 1)
      this.scans.push({ operand, stepsPerCharacter, readMax });
    if (readMax !== Infinity) return matches;
    this.#searchSteps += stepsPerCharacter;
    if (this.#searchSteps > SEARCH_STEPS_MAX)
      throw new SelectorLimitError(
        `${SEARCH_STEPS_MAX} patterns with a % before their end (one counts again for every 32 characters)`,
      );
    return matches;
  }

  #number(): Expression {
    if (this.#next.kind === 'text')
      throw new SelectorSyntaxError(
        this.#next.at,
        'expected a number, but found text. Text has no order: use =, IN or LIKE, or send the value as a number',
      );
    return this.#typed('number', () => this.#sum());
  }

  #sum(): Expression {
    return this.#chain(['+', '-'], 'number', () => this.#product(), arithmetic);
  }

  #product(): Expression {
    const operators = this.#isRevised ? (['*', '/', '%'] as const) : (['*', '/'] as const);
    return this.#chain(operators, 'number', () => this.#signed(false), arithmetic);
  }

  #signed(isAfterMinus: boolean): Expression {
    const sign = this.#take('+', '-');
    if (sign === null) return this.#operand(isAfterMinus);
    const operand = this.#nested(() => this.#typed('number', () => this.#signed(sign === '-')));
    return arithmetic('*', literal(sign === '-' ? -1n : 1n), operand);
  }

  #operand(isAfterMinus: boolean): Expression {
    if (this.#take('(') !== null) {
      const inner = this.#nested(() => this.#or());
      this.#require(')');
      return inner;
    }
    this.terms += 1;
    if (this.terms > TERMS_MAX) throw new SelectorLimitError(`${TERMS_MAX} names and values`);
    const truth = this.#take('TRUE', 'FALSE');
    if (truth !== null) return literal(truth === 'TRUE');
    const token = this.#next;
    if (token.kind === 'symbol')
      throw token.value === 'NULL'
        ? new SelectorSyntaxError(token.at, 'NULL is not a value. Write IS NULL or IS NOT NULL')
        : this.#expected('a name or a value');
    if (typeof token.value === 'bigint' && token.value >= 2n ** 63n + (isAfterMinus ? 1n : 0n))
      throw new SelectorSyntaxError(token.at, 'the number is too large');
    this.#index += 1;
    return token.kind === 'name' || token.kind === 'quotedName' ? field(token.value) : literal(token.value);
  }

  /** Parses operands with these operators between them, and joins them from the left. */
  #chain<Operator extends string>(
    operators: readonly Operator[],
    type: Expression['type'],
    operand: () => Expression,
    join: (operator: Operator, left: Expression, right: Expression) => Expression,
  ): Expression {
    const { at } = this.#next;
    let left = operand();
    for (let found = this.#take(...operators); found !== null; found = this.#take(...operators))
      left = join(found, this.#as(left, type, at), this.#typed(type, operand));
    return left;
  }

  #typed(type: Expression['type'], parse: () => Expression): Expression {
    const { at } = this.#next;
    return this.#as(parse(), type, at);
  }

  #nested(parse: () => Expression): Expression {
    this.#nesting += 1;
    if (this.#nesting > NESTING_MAX) throw new SelectorLimitError(`${NESTING_MAX} levels of nesting`);
    const expression = parse();
    this.#nesting -= 1;
    return expression;
  }

  #text(): string {
    const token = this.#next;
    if (token.kind !== 'text') throw this.#expected('text in single quotes');
    this.#index += 1;
    return token.value;
  }

  get #next(): Token {
    return this.#tokens[this.#index] ?? this.#end;
  }

  /** Takes the next token if it is one of these. */
  #take<Wanted extends string>(...symbols: readonly Wanted[]): Wanted | null {
    const { kind, value } = this.#next;
    const found = kind === 'symbol' ? symbols.find((symbol) => symbol === value) : undefined;
    if (found !== undefined) this.#index += 1;
    return found ?? null;
  }

  #require(symbol: string): void {
    if (this.#take(symbol) === null) throw this.#expected(symbol);
  }

  #expected(what: string): SelectorSyntaxError {
    return new SelectorSyntaxError(this.#next.at, `expected ${what}`);
  }

  #as(expression: Expression, type: Parameters<typeof typed>[1], at: number): Expression {
    return this.#converted(typed(expression, type, at), type);
  }

  #converted(operand: Expression, to: Expression['type']): Expression {
    const result = converted(operand, to);
    this.hasTypedField ||= result !== operand;
    return this.#convertsText ? result : operand;
  }
}

/** Returns the expression if it can have this type. `at`: where it starts. */
function typed(expression: Expression, type: Expression['type'], at: number): Expression {
  if (expression.type === type || expression.type === 'field') return expression;
  throw new SelectorSyntaxError(at, `expected ${NOUNS[type]}, but found ${NOUNS[expression.type]}`);
}
