// Removes differences of case, accents, width and script from names, in JavaScript and in SQL.
// The table has `I` for a letter that looks like both `i` and `l`, so a name has two folded forms.

import { type SQL, sql } from "drizzle-orm";
import { isPostgres } from "./expressions.js";
import { TABLE } from "./folding-table.js";
import type { Text } from "./text.js";

const HANGUL_SYLLABLES = "ac00-d7a3";
const INVISIBLE_TAGS = /[\u{e0000}-\u{e0fff}]/gu;
const AMONG_INVISIBLE_TAGS = sql.raw(`between ${0xe0000} and ${0xe0fff}`);

let loaded: Map<string, string> | undefined;

export function fold(name: string): string[] {
  const folded = replaceLetters(name.replace(INVISIBLE_TAGS, ""), loadTable());
  return ["i", "l"].map((stroke) => folded.replaceAll("I", stroke));
}

/**
 * Returns a query for each folded `name` of a column. It folds only the characters that result in
 * letters of `alphabet`, or in a prefix's end.
 */
export function selectFolded({ column, exact }: Text, alphabet: string): SQL {
  const replace = isPostgres(column) ? replaceInPostgres : replaceInSqlite;
  return sql`select replace(done, 'I', stroke) as name
    from (${replace(exact, encodeReplacements(alphabet))}) as replaced,
      (select 'i' as stroke union all select 'l') as strokes`;
}

function replaceInPostgres(text: SQL, replacements: string): SQL {
  const replaced = sql`coalesce((select ${replacements}::text::jsonb) ->> letter, letter)`;
  return sql`select string_agg(${replaced}, '' order by place) as done
    from unnest(string_to_array(lower(${text}), null)) with ordinality as folding(letter, place)
    where ascii(letter) not ${AMONG_INVISIBLE_TAGS}`;
}

/** Selects no row for text with a NUL character, because SQLite's functions ignore the rest. */
function replaceInSqlite(text: SQL, replacements: string): SQL {
  return sql`with recursive folding(done, letter, rest) as (
    select '', '', lower(${text}) where instr(${text}, char(0)) = 0
    union all
    select done || case
      when letter <= '~' then letter
      when unicode(letter) ${AMONG_INVISIBLE_TAGS} then ''
      else coalesce(json_extract(${replacements}, '$.' || letter), letter)
    end, substr(rest, 1, 1), substr(rest, 2) from folding where letter || rest != ''
  ) select done from folding where letter || rest = ''`;
}

function encodeReplacements(alphabet: string): string {
  const letters = alphabet.replace(/[\\\]^-]/g, "\\$&");
  const relevant = new RegExp(`^[${letters}]*$|[:\\\\]`, "u");
  const replacements = [...loadTable()].filter(([, folded]) => relevant.test(folded));
  return JSON.stringify(Object.fromEntries(replacements));
}

function loadTable(): Map<string, string> {
  if (loaded) return loaded;

  loaded = new Map();
  for (const entry of TABLE.split(";")) {
    const [folded = "", letters = ""] = entry.split("=").map(decode);
    for (const letter of letters) loaded.set(letter, folded);
  }

  for (const syllable of decode(HANGUL_SYLLABLES)) {
    loaded.set(syllable, replaceLetters(syllable.normalize("NFD"), loaded));
  }
  return loaded;
}

function replaceLetters(text: string, table: Map<string, string>): string {
  return Array.from(text, (letter) => table.get(letter) ?? letter).join("");
}

function decode(ranges: string): string {
  let letters = "";
  for (const [, first = "", last = first] of ranges.matchAll(/(\w+)(?:-(\w+))?/g)) {
    for (let code = Number.parseInt(first, 16); code <= Number.parseInt(last, 16); code++) {
      letters += String.fromCodePoint(code);
    }
  }
  return letters;
}
