"""Removes differences of case, accents, width and script from names, in Python and in SQL.

In folded text, `I` stands for a letter that looks like both `i` and `l`.
"""

import json
import unicodedata
from functools import cache, lru_cache

from .expressions import Expression, sql
from .folding_table import TABLE
from .text import Text

HANGUL_SYLLABLES = range(0xAC00, 0xD7A4)
INVISIBLE_TAGS = range(0xE0000, 0xE1000)

SQLITE_FOLD = f"""
with recursive folding(done, letter, rest) as (
    select '', '', {{0}}
    union all
    select done || case
        when letter <= '~' then letter
        when unicode(letter) between {INVISIBLE_TAGS[0]} and {INVISIBLE_TAGS[-1]} then ''
        else coalesce(json_extract({{1}}, '$.' || letter), letter)
    end, substr(rest, 1, 1), substr(rest, 2) from folding where letter || rest != ''
) select done from folding where letter || rest = ''
"""
POSTGRES_FOLD = f"""
select string_agg(coalesce((select cast({{1}} as jsonb)) ->> letter, letter), '' order by place)
from unnest(string_to_array({{0}}, null)) with ordinality as folding(letter, place)
where ascii(letter) not between {INVISIBLE_TAGS[0]} and {INVISIBLE_TAGS[-1]}
"""


def fold(name: str) -> str:
    visible = [letter for letter in name if ord(letter) not in INVISIBLE_TAGS]
    return "".join(_load_table().get(letter, letter) for letter in visible)


def fold_column(text: Text, alphabet: str) -> Expression:
    """Folds only the characters that result in letters of `alphabet`, or in a prefix's end."""
    lower = sql("lower({})", text.exact)
    template = SQLITE_FOLD if text.column.is_sqlite else POSTGRES_FOLD
    folded = sql(template, lower, _encode_replacements(frozenset(alphabet)))
    if text.column.is_sqlite:
        # SQLite's functions ignore what follows a NUL character.
        folded = sql("case when instr({}, char(0)) = 0 then {} end", text.exact, folded)

    is_ascii = sql("length({}) = {}", text.exact, text.count_bytes())
    return sql("case when {} then {} else {} end", is_ascii, lower, folded)


@lru_cache(maxsize=128)
def _encode_replacements(alphabet: frozenset[str]) -> str:
    replacements = {
        letter: folded
        for letter, folded in _load_table().items()
        if alphabet.issuperset(folded) or ":" in folded or "\\" in folded
    }
    return json.dumps(replacements, ensure_ascii=False, separators=(",", ":"))


@cache
def _load_table() -> dict[str, str]:
    table: dict[str, str] = {}
    for entry in TABLE.split(";"):
        folded, letters = map(_decode, entry.split("="))
        table.update(dict.fromkeys(letters, folded))

    for syllable in map(chr, HANGUL_SYLLABLES):
        letters = unicodedata.normalize("NFD", syllable)
        table[syllable] = "".join(table.get(letter, letter) for letter in letters)
    return table


def _decode(ranges: str) -> str:
    codes: list[int] = []
    for item in ranges.split():
        first, _, last = item.partition("-")
        codes += range(int(first, 16), int(last or first, 16) + 1)
    return "".join(map(chr, codes))
