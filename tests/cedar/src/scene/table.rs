//! An action table with conditions. Each test is written twice, so Bailiwick's parser has no part in
//! Cedar's answer.

use bailiwick_policy::action_table::{Row, Table};
use bailiwick_policy::command::{Command, Field, PutMode, StoreRow};
use bailiwick_policy::ids::ObjectId;
use bailiwick_policy::object::{AttachmentEdit, AttachmentValue};
use bailiwick_testkit::corpus::ORG;

use super::shops::STORES;
use super::{Making, id};

/// The name of a fact, and its tests in both languages.
pub(super) type Fact = (&'static str, &'static [(&'static str, &'static str)]);

/// `day` is 0 on Monday.
pub(super) const TESTS: [Fact; 6] = [
    (
        "amount",
        &[
            ("resource.amount <= 50", r#"context.amount.lessThanOrEqual(decimal("50.0"))"#),
            ("resource.amount < 50.01", r#"context.amount.lessThan(decimal("50.01"))"#),
            ("resource.amount > -1", r#"context.amount.greaterThan(decimal("-1.0"))"#),
            ("resource.amount >= 50", r#"context.amount.greaterThanOrEqual(decimal("50.0"))"#),
            ("resource.amount = 50.00", r#"context.amount == decimal("50.0")"#),
        ],
    ),
    (
        "kind",
        &[
            ("action.kind in cash|card", r#"["cash", "card"].contains(context.kind)"#),
            ("action.kind != cash", r#"context.kind != "cash""#),
        ],
    ),
    ("mfa", &[("context.mfa = true", "context.mfa"), ("context.mfa != true", "!context.mfa")]),
    (
        "ip",
        &[(
            "context.ip in 192.0.2.0/25|2001:db8::/32",
            r#"context.ip.isInRange(ip("192.0.2.0/25")) || context.ip.isInRange(ip("2001:db8::/32"))"#,
        )],
    ),
    (
        "creator",
        &[
            ("creator = subject", "context.creator == context.subject"),
            ("creator != subject", "context.creator != context.subject"),
        ],
    ),
    (
        "day",
        &[
            (
                "time in Mon-Sat 08:00-20:00",
                "context.day <= 5 && context.minute >= 480 && context.minute < 1200",
            ),
            (
                "time in Sat-Sun 20:00-08:00",
                "context.day >= 5 && context.minute >= 1200 || [6, 0].contains(context.day) && context.minute < 480",
            ),
        ],
    ),
];

/// Draws tests of one or two facts, and the Cedar expression that requires all of them.
pub(super) fn draw_tests(making: &mut Making, facts: &[Fact]) -> (Vec<&'static str>, String) {
    let mut drawn = Vec::new();
    let mut terms = Vec::new();
    for (fact, tests) in making.chance.some(facts, 1, 2) {
        let (ours, theirs) = making.chance.pick(tests);
        drawn.push(*ours);
        // An upper limit needs a lower one, which no request is below.
        drawn.extend(ours.contains('<').then_some("resource.amount >= -9999999999999999999"));
        terms.push(format!("context has {fact} && ({theirs})"));
    }
    (drawn, terms.join(" && "))
}

/// Gives the entity `payback` some rows for `issue`, and puts most stores in Tokyo's time zone.
pub(super) fn make(making: &mut Making) -> Result<Vec<(String, String)>, String> {
    let document = making.document()?;
    let scopes: Vec<_> = document.access_controls.values().flat_map(|it| &it.scopes).collect();
    let (mut table, mut translated) = (Table::default(), Vec::new());
    for scope in making.chance.some(&scopes, 3, 6) {
        let (tests, condition) = draw_tests(making, &TESTS);
        table.rows.push(Row {
            action: "issue".into(),
            when: None,
            require: tests.into_iter().map(id).collect(),
            scopes: vec![scope.clone()],
        });
        translated.push((format!("scope:{scope}"), condition));
    }
    table.declare_properties();
    making.cluster.run(Command::CreateEntity {
        org: id(ORG),
        id: id("payback"),
        name: id("Payback"),
    })?;
    let (target, value) =
        (ObjectId::Entity(id(ORG), id("payback")), AttachmentValue::ActionTable(table));
    making.cluster.run(AttachmentEdit::Set { target, value }.into_command(id(ORG)))?;
    let row = |code: &&str| StoreRow {
        time_zone: Field::To("Asia/Tokyo".into()),
        ..StoreRow::new(id(code))
    };
    let rows = STORES.iter().skip(1).map(row).collect();
    making.cluster.run(Command::PutStores { org: id(ORG), mode: PutMode::Edit, rows })?;
    Ok(translated)
}
