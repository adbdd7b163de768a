//! Selectors of stores: their syntax, their errors, and the lists that they narrow.

use bailiwick_fixtures::labels::labelled;
use bailiwick_fixtures::people::zone_id;
use bailiwick_fixtures::proposals::two_owners;
use bailiwick_fixtures::world::*;
use bailiwick_model::command::{PutMode, StoreRow};
use bailiwick_report::list::{Anchor, Item, List, ListQuery, list, try_list};
use bailiwick_report::matrix::{MatrixQuery, Span, Viewpoint, matrix};
use bailiwick_report::selector::{Selector, select_stores};

const STORES: List =
    List::Stores { zone: None, concept: None, group: None, active: None, below: true };

fn world() -> World {
    let mut world = two_owners();
    let named = |code: &str, name: &str| StoreRow { name: Some(id(name)), ..store_row(code) };
    world.ok(put_stores(PutMode::Import, vec![named("aus", "Austin, TX"), named("bos", "Boston")]));
    world.ok(labelled("north-1", &["zip=75001", "owner=Ace, Inc.", "status=refit"]));
    world.ok(labelled("north-2", &["zip=79999-1234", "opened=2021-06-30"]));
    world.ok(labelled("south-1", &["zip=7500", "owner=Café \"Bo\"", "secret=1"]));
    world.ok(labelled("aus", &["zip=73301", "opened=2019-01-02"]));
    world.ok(labelled("bos", &["zip=02134"]));
    world.ok(allocate(&["aus"], Some("Admin")));
    world
}

/// The matching codes, or the error.
fn select(world: &World, credential: &str, text: &str) -> String {
    let viewer = world.viewer(credential);
    let found = text
        .parse::<Selector>()
        .and_then(|selector| select_stores(&world.state, &viewer, &id("acme"), &selector));
    match found {
        Ok(stores) => stores.iter().map(|it| it.as_str()).collect::<Vec<_>>().join(" "),
        Err(error) => error.to_string(),
    }
}

fn query(list: List, text: &str, anchor: Anchor, limit: usize) -> ListQuery {
    ListQuery { org: None, list, text: text.to_owned(), anchor, limit }
}

fn keys(items: &[Item]) -> String {
    items.iter().map(Item::key).collect::<Vec<_>>().join(" ")
}

#[test]
fn selector_terms_and_alternatives_match_the_expected_stores() {
    let mut world = world();
    world.ok(suspend(zone_id("South")));
    for (selector, expected) in [
        ("zip:75000..79999,733*,885*", "aus north-1 north-2"),
        ("zip:02134", "bos"),
        ("zip:2134", ""),
        ("zip:02000..02999", "bos"),
        ("zip:..7500", "bos south-1"),
        ("zip:79999..", "north-2"),
        ("opened:2019-01..2021-06", "aus north-2"),
        ("owner:*", "north-1 south-1"),
        ("!owner:*", "aus bos north-2"),
        ("!owner:ace* zip:7*", "aus north-2 south-1"),
        (r#"Owner:"ace, inc.","cafe ""bo""""#, "north-1 south-1"),
        (r#"owner:"Ace*""#, ""),
        ("name:TX", "aus"),
        ("boston", "bos"),
        ("zip:7* or", "north-1 north-2"),
        (r#"zip:08:00,09:30,"a:b",02134"#, "bos"),
        ("code:north*,bos", "bos north-1 north-2"),
        ("zone:North,South !code:north-1", "north-2 south-1"),
        ("!zone:*", "aus bos"),
        ("status:suspended", "south-1"),
        ("label.status:refit", "north-1"),
        ("!group:inherited", "aus"),
        ("group:=admin", "aus"),
    ] {
        assert_eq!(select(&world, "acme-ann", selector), expected, "{selector}");
    }
}

#[test]
fn a_numeric_range_rejects_ambiguous_values() {
    let select_with = |credential: &str, area: &str, selector: &str| {
        let mut world = world();
        world.ok(labelled("north-1", &["area=400"]));
        world.ok(labelled("south-1", &[&format!("area={area}")]));
        select(&world, credential, selector)
    };
    for area in ["1,250", "12,5", "1 250", "1'250", "1.250.000", "2K"] {
        for selector in ["area:..500", "!area:500.."] {
            let error = select_with("acme-ann", area, selector);
            assert!(error.contains(&format!("`{area}` of store `south-1` is an ambig")), "{error}");
        }
        assert_eq!(select_with("acme-nor", area, "area:..500"), "north-1");
    }
    for area in ["12.5", "250 m2", "250-1234"] {
        assert_eq!(select_with("acme-ann", area, "area:..500"), "north-1 south-1");
    }
}

#[test]
fn an_invalid_selector_is_rejected_with_a_remedy() {
    let world = world();
    for (selector, expected) in [
        ("zpi:75*", "did you mean `zip`?"),
        ("!ownr:*", "did you mean `owner`?"),
        ("zoen:North", "did you mean `zone`?"),
        ("colour:red", "the keys are opened, owner, secret, label.status, zip, code"),
        ("!zone:Nroth", "did you mean `North`?"),
        ("!group:Amdin", "did you mean `Admin`?"),
        ("zip=75001", "write KEY:VALUE"),
        ("zip:>7", "write LOW.."),
        ("-zip:75*", "write `!zip:…`"),
        ("zip:1, 2", "missing value"),
        ("zip:7* AND owner:*", "`AND` is not an operator: omit it"),
        ("zip:1 or zip:2", "with commas"),
        ("NOT zip:1", "put `!` before the term"),
        ("zip:7*,owner:ace", "separate terms with spaces"),
        ("zip:7*,owner=ace", "separate terms with spaces"),
        ("zip:9..1", "lower bound first"),
        ("zip:1...9", "two dots"),
        ("zip:1,250..", "ambiguous range `1,250..`"),
        ("zip:..1,250", "ambiguous range"),
        ("zip:500..2,000", "ambiguous range"),
        ("zip:7*1", "can only end a prefix"),
        ("owner:\"Ace", "unclosed quote"),
        ("! zip:1", "a term is empty"),
        (" ", "the selector is empty"),
        ("x".repeat(4_001).as_str(), "too long"),
    ] {
        let error = select(&world, "acme-ann", selector);
        assert!(error.contains(expected), "{selector}: {error}");
    }
}

#[test]
fn a_selector_reveals_nothing_about_hidden_stores() {
    let world = world();
    assert_eq!(select(&world, "acme-nor", "zip:*"), "north-1 north-2");
    let hidden = select(&world, "acme-nor", "secret:*");
    assert_eq!(hidden.replace("secret", "absent"), select(&world, "acme-nor", "absent:*"));
    assert!(select(&world, "acme-nor", "zone:South").contains("not found"));
    assert_eq!(select(&world, "beta-ann", "zip:*"), "");
}

#[test]
fn lists_of_stores_and_tills_page_through_a_selection() {
    let world = world();
    let read = |selector: &str, rows: List, anchor| {
        let query = query(id::<Selector>(selector).narrow(rows), "", anchor, 2);
        try_list(&world.state, &world.viewer("acme-ann"), &query)
            .map(|window| (keys(&window.items), window.more_after))
    };
    assert_eq!(read("zip:7*", STORES, Anchor::Start), Ok(("aus north-1".into(), true)));
    let after = Anchor::After("north-1".into());
    assert_eq!(read("zip:7*", STORES, after), Ok(("north-2 south-1".into(), false)));
    let tills = read("owner:* code:t1 !store:s*", List::Tills { store: None }, Anchor::Start);
    assert_eq!(tills, Ok(("north-1/t1".into(), false)));
    assert!(read("!zpi:7*", STORES, Anchor::Start).is_err());
}

#[test]
fn a_plain_list_agrees_with_its_selector() {
    let world = world();
    for text in ["zone:North", "group:POS status:act", "group:inherited north 1", "group:=Admin"] {
        let (plain, words) = id::<Selector>(text).as_plain_stores().expect(text);
        let query = query(plain, &words, Anchor::Start, 9);
        let window = list(&world.state, &world.viewer("acme-ann"), &query);
        assert_eq!(keys(&window.items), select(&world, "acme-ann", text), "{text}");
    }
    for text in ["zone:North,South", "zone:North zone:South", "!north", "zip:1", "name:TX"] {
        assert_eq!(id::<Selector>(text).as_plain_stores(), None, "{text}");
    }
}

#[test]
fn a_matrix_counts_only_the_selected_stores() {
    let world = world();
    let (viewer, span) = (world.viewer("acme-ann"), Span { offset: 0, count: 99 });
    let stores = Some("zip:73*,75001".to_owned());
    let query = MatrixQuery { rows: span, columns: span, stores, ..MatrixQuery::default() };
    let viewpoint = Viewpoint { state: &world.state, viewer: &viewer };
    let window = matrix(&id("acme"), &query, viewpoint, None).unwrap();
    let counts: Vec<_> = window.columns.iter().map(|it| (it.id.as_str(), it.stores)).collect();
    assert_eq!(counts, [("Admin", Some(1)), ("POS", Some(1))]);
}
