// Compares a column that names a person with the subject. As in a check, a near match of one of the
// subject's names is neither the subject nor someone else.

import { type Column, type SQL, sql } from "drizzle-orm";
import { all, any } from "./expressions.js";
import { fold, selectFolded } from "./folding.js";
import { countBytes, fitsInCheck, isOneOf, readText } from "./text.js";

/** ASCII's white space. Folding turns the rest of Unicode's into spaces. */
const SPACES = sql.raw("' \t\n\v\f\r'");
/** What a near match can contain besides the letters of a name. */
const EXTRA_LETTERS = " 0.-{}I";

export interface Person {
  readonly type: string;
  readonly names: readonly string[];
  readonly email: string | undefined;
}

export function isSubject(column: Column, { type, names, email }: Person): SQL {
  const text = readText(column, { isName: true });
  const withPrefix = (prefix: string) => names.map((name) => prefix + name);

  // Only users and applications own instances, and an application's name needs its prefix.
  if (type === "application") return isOneOf(text, withPrefix("application:"));
  if (type !== "user" && type !== "identity") return sql`false`;

  const isNamed = isOneOf(text, [...names, ...withPrefix("user:")]);
  return email ? any([isNamed, isAddress(text.exact, email)]) : isNamed;
}

export function isSomeoneElse(column: Column, { names, email }: Person): SQL {
  const text = readText(column, { isName: true, excludes: true });
  const spellings = [...new Set([...names, ...(email ? [email] : [])].flatMap(fold))];
  const folded = selectFolded(text, spellings.join("") + EXTRA_LETTERS);

  const isAscii = sql`length(${text.exact}) = ${countBytes(text)}`;
  return sql`case
    when ${fitsInCheck(text)} is not true then false
    when ${isAscii} then ${differsFromAll(sql`lower(${text.exact})`, spellings)}
    else (
      select min(cast(${differsFromAll(sql`folded.name`, spellings)} as integer)) = 1
      from (${folded}) as folded
    ) end`;
}

/** An address ignores the case of ASCII letters, but its prefix does not. */
function isAddress(text: SQL, email: string): SQL {
  const address = email.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  return any([
    sql`lower(${text}) = ${address}`,
    sql`lower(${text}) = ${`user:${address}`} and substr(${text}, 1, 5) = 'user:'`,
  ]);
}

function differsFromAll(folded: SQL, names: string[]): SQL {
  const bare = bareName(folded);
  const differences = names.map((name) => differs(bare, name.replace(/^.*[:\\]/s, "").trim()));
  return all([sql`trim(${folded}, ${SPACES}) != ''`, ...differences]);
}

/** The name without surrounding spaces or a prefix such as `user:` or `SHOP\`. */
function bareName(text: SQL): SQL {
  // Trimming all characters other than the separators leaves the prefix.
  const prefix = sql`rtrim(${text}, replace(replace(${text}, ':', ''), ${"\\"}, ''))`;
  return sql`trim(substr(${text}, length(${prefix}) + 1), ${SPACES})`;
}

/** Whether a bare name is more than another way to write `name`. */
function differs(bare: SQL, name: string): SQL {
  const [, integer] = /^0*(\d*)(?:\.0*)?$/.exec(name) ?? [];
  if (integer !== undefined) {
    const unpadded = sql`ltrim(${bare}, '0')`;
    return sql`${unpadded} != ${integer} and rtrim(${unpadded}, '0') != ${`${integer}.`}`;
  }

  const hex = name.replace(/[-{}]/g, "");
  if (/^[\da-f]{32}$/.test(hex)) {
    return sql`replace(replace(replace(${bare}, '-', ''), '{', ''), '}', '') != ${hex}`;
  }

  return sql`${bare} != ${name}`;
}
