//! Whole files, parsed without a state.

use super::*;
use bailiwick_policy::command::Field;
use proptest::prelude::*;

use crate::parse::ColumnMapping;

fn layout(maps: &[(&str, &str)]) -> Layout {
    let maps = maps.iter().map(|(ours, theirs)| ColumnMapping {
        ours: (*ours).to_owned(),
        theirs: (*theirs).to_owned(),
    });
    Layout { maps: maps.collect(), ..Layout::default() }
}

fn errors(parsed: &ParsedFile, kind: ImportKind) -> Vec<String> {
    let mut errors = parsed.errors.clone();
    sort_errors(&mut errors, kind);
    errors.iter().map(RowError::to_string).collect()
}

#[track_caller]
fn stores(text: &str, expected: &[&str]) -> ParsedFile {
    let parsed = parse(ImportKind::Stores, text.as_bytes(), &layout(&[]));
    assert_eq!(errors(&parsed, ImportKind::Stores), expected);
    parsed
}

/// The example's fifth error, an unknown zone, needs the state.
#[test]
fn ag_40_four_of_the_examples_five_errors_need_no_state() {
    let text = include_str!("../../../../../../examples/stores-faulty.csv");
    let parsed = stores(
        text,
        &[
            "4: code: invalid store code `Pop 3`: must contain only letters, digits, `.`, `_` and `-`",
            "8: code: duplicate `pop-2`: line 3 has a different name, external_ids, \
             latitude, longitude",
            "9: concept: the row has only 4 of 10 columns",
            "11: latitude: invalid latitude `505.925`: expected decimal degrees between -90 \
             and 90",
        ],
    );
    assert_eq!(parsed.rows.len(), 8);
}

#[test]
fn ag_40_an_untidy_endpoint_list_is_valid() {
    let bytes = include_bytes!("../../../../../../examples/endpoints.tsv");
    let maps =
        layout(&[("path", "path"), ("resource", "access_group_resource"), ("name", "title")]);
    let parsed = parse(ImportKind::Endpoints, bytes, &maps);
    assert_eq!(errors(&parsed, ImportKind::Endpoints), [""; 0]);
    let Notes { rows, keys, repeats, repeats_exact, unmapped, .. } = parsed.notes;
    assert_eq!((rows, keys, repeats, repeats_exact, unmapped), (61, 52, 9, 3, 15));
    insta::assert_snapshot!(parsed.notes.lines("endpoints").join("\n"));
}

#[test]
fn ag_40_the_demo_files_are_valid() {
    let files: [(ImportKind, &[u8], usize); 5] = [
        (ImportKind::Zones, include_bytes!("../../../../../../node/demo/zones.csv"), 8),
        (ImportKind::Concepts, include_bytes!("../../../../../../node/demo/concepts.csv"), 5),
        (ImportKind::Stores, include_bytes!("../../../../../../node/demo/stores.csv"), 215),
        (ImportKind::Tills, include_bytes!("../../../../../../node/demo/tills.csv"), 674),
        (ImportKind::Endpoints, include_bytes!("../../../../../../node/demo/endpoints.csv"), 76),
    ];
    for (kind, bytes, rows) in files {
        let parsed = parse(kind, bytes, &layout(&[]));
        assert_eq!((errors(&parsed, kind), parsed.rows.len()), (Vec::new(), rows), "{kind:?}");
    }
}

#[test]
fn every_error_of_a_row_is_reported() {
    stores(
        "code,name,latitude,longitude,zone\n-n,,95,x,!\n",
        &[
            "2: code: invalid store code `-n`: must start with a letter or a digit",
            "2: name: a value is required",
            "2: zone: invalid zone code `!`: must start with a letter or a digit",
            "2: latitude: invalid latitude `95`: expected decimal degrees between -90 and 90",
            "2: longitude: invalid longitude `x`: expected decimal degrees between -180 and \
             180",
        ],
    );
}

#[test]
fn equal_duplicates_are_counted_and_differing_ones_are_errors() {
    let parsed = stores("code,name,latitude\na,A,1.50\na,A,1.5\na,A,1.50\n", &[]);
    assert_eq!((parsed.rows.len(), parsed.notes.repeats), (1, 2));
    stores("code,name\na,A\nb,B\na,C\n", &["4: code: duplicate `a`: line 2 has a different name"]);
    stores(
        "code,name,latitude\na,A,91\na,B,1\n",
        &[
            "2: latitude: invalid latitude `91`: expected decimal degrees between -90 and 90",
            "3: code: duplicate `a`: line 2 has a different name, latitude",
        ],
    );
}

#[test]
fn endpoints_that_differ_only_in_name_dont_conflict() {
    let read = |text: &str| parse(ImportKind::Endpoints, text.as_bytes(), &layout(&[]));
    let same = read("method,path,resource,name\nget,/a/{x},R,One\nGET,a/{y}/,R,Two\n");
    assert_eq!((errors(&same, ImportKind::Endpoints), same.rows.len()), (Vec::new(), 1));
    let Rows::Endpoints(rows) = &same.rows else { return assert_eq!(same.rows.len(), 0) };
    assert_eq!(
        rows.first().and_then(|r| r.name.value()).map(ToString::to_string),
        Some("One".to_owned())
    );
    let other = read("method,path,resource,level\nPOST,/a,R,\nPOST,/a,S,Read\n");
    assert_eq!(
        errors(&other, ImportKind::Endpoints),
        ["3: path: duplicate `POST /a`: line 2 has a different resource, level"]
    );
}

#[test]
fn a_resource_of_a_dash_or_a_blank_is_none() {
    let parsed = parse(
        ImportKind::Endpoints,
        b"method,path,resource\nGET,/a,-\nGET,/b,\nGET,/c,R\n",
        &layout(&[]),
    );
    let Rows::Endpoints(rows) = &parsed.rows else { return assert_eq!(parsed.rows.len(), 0) };
    let resources: Vec<bool> = rows.iter().map(|row| row.resource == Field::Clear).collect();
    assert_eq!((resources, parsed.notes.unmapped), (vec![true, true, false], 2));
}

#[test]
fn a_file_without_a_resource_column_clears_none() {
    let parsed = parse(
        ImportKind::Endpoints,
        b"method,path,scopes\nGET,/a,\nGET,/b,order.read\n",
        &layout(&[]),
    );
    let message = "2 rows: 2 endpoints\n  1 × no resource in the file: new endpoints deny all \
         requests, and existing endpoints keep their resource";
    assert_eq!(
        (parsed.notes.lines("endpoints").join("\n").as_str(), parsed.notes.unmapped),
        (message, 0)
    );
}

#[test]
fn extra_cells_must_be_blank() {
    stores("code,name\na,A,,\n", &[]);
    stores("code,name\na,A,x\n", &["2: column 3: the row has 3 columns, but the header has 2"]);
}

#[test]
fn ag_40_titles_nulls_and_unused_columns_are_noted() {
    let parsed = stores(
        "Stores, as of 17 December\ncode,name,language,manager\na,A,\\N,Ada\nb,B,NULL,Ben\n",
        &[],
    );
    let message = "2 rows: 2 stores\n  ignored 1 line above the header\n  ignored column: \
                   manager\n  to keep ignored columns as labels, add `--all-labels` or \
                   `--label manager`\n  2 × NULL: treated as empty";
    assert_eq!(parsed.notes.lines("stores").join("\n"), message);
    stores("code,name\na,NULL\n", &["2: name: a value is required"]);
}

#[test]
fn ag_40_a_damaged_cell_causes_one_error() {
    let damage = "a long number that a spreadsheet has rounded: format the column as Text \
                  and enter the value again";
    let message = |cell: &str| format!("{damage}; to use the text literally, write `'{cell}`");
    let (code, id) = (
        format!("2: code: `4.2E+11` looks like {}", message("4.2E+11")),
        format!("3: external_ids: `4,2E+011` looks like {}", message("4,2E+011")),
    );
    stores("code,name,external_ids\n4.2E+11,A,x\nb,B,\"4,2E+011\"\nc,C,'4.2E+11\n", &[&code, &id]);
}

#[test]
fn ag_40_long_numbers_are_rounded_only_if_most_of_their_column_are() {
    let parsed = stores("code,name\n1234567890123450,A\n1234567890123456,B\n", &[]);
    assert_eq!(parsed.rows.len(), 2);
    let rounded = parse(
        ImportKind::Stores,
        b"code,name\n1234567890123450,A\n1234567890123460,B\n1234567890123456,C\n1158,D\n",
        &layout(&[]),
    );
    let message = errors(&rounded, ImportKind::Stores);
    assert!(
        message.len() == 2
            && message.iter().all(|error| error.contains("a spreadsheet has rounded")),
        "{message:?}"
    );
}

proptest! {
    /// No input makes the parser panic, and each row is parsed, a duplicate or reported.
    #[test]
    fn random_bytes_are_parsed_or_reported(bytes in proptest::collection::vec(any::<u8>(), 0..400), kind in 0usize..7) {
        let kind = ImportKind::ALL.get(kind).copied().unwrap_or(ImportKind::Stores);
        let parsed = parse(kind, &bytes, &layout(&[]));
        prop_assert_eq!(parsed.rows.len(), parsed.lines.len());
        prop_assert!(!parsed.errors.is_empty() || parsed.notes.rows == parsed.notes.keys + parsed.notes.repeats + parsed.notes.merged);
    }

    /// The same property, with a valid header and printable cells.
    #[test]
    fn random_cells_are_parsed_or_reported(cells in proptest::collection::vec("[ -~é,\"\\n]{0,12}", 0..40), kind in 0usize..7) {
        let kind = ImportKind::ALL.get(kind).copied().unwrap_or(ImportKind::Stores);
        let header: Vec<&str> = kind.columns().iter().map(|c| c.name).collect();
        let mut text = header.join(",");
        for (at, cell) in cells.iter().enumerate() {
            text.push(if at % header.len() == 0 { '\n' } else { ',' });
            text.push_str(cell);
        }
        let parsed = parse(kind, text.as_bytes(), &layout(&[]));
        prop_assert_eq!(parsed.rows.len(), parsed.lines.len());
        prop_assert!(!parsed.errors.is_empty() || parsed.notes.rows == parsed.notes.keys + parsed.notes.repeats + parsed.notes.merged);
    }
}
