//! Documents in; rows, notes and errors out.

use bailiwick_policy::access::Level;
use bailiwick_policy::command::EndpointRow;
use proptest::prelude::*;

use super::security::describe_scopes;
use super::*;

const EXAMPLE: &str = include_str!("../../../../../../examples/openapi.yaml");

fn parse_with(text: &str, openapi: Options) -> ParsedFile {
    parse(text.as_bytes(), &Layout { openapi, ..Layout::default() })
}

/// Parses a document that consists of a version and the given fields.
fn document(fields: &str) -> ParsedFile {
    parse_with(&format!("openapi: 3.2.0\n{fields}"), Options::default())
}

#[track_caller]
fn rows(file: &ParsedFile) -> Vec<EndpointRow> {
    assert_eq!(file.errors, []);
    let Rows::Endpoints(rows) = &file.rows else { panic!("not endpoints") };
    rows.clone()
}

#[track_caller]
fn endpoints(file: &ParsedFile) -> Vec<String> {
    rows(file).iter().map(|row| format!("{} {}", row.method, row.path)).collect()
}

fn scopes(row: &EndpointRow) -> String {
    describe_scopes(&row.scopes.value().cloned().unwrap_or_default(), row.all_scopes == Some(true))
}

fn notes(file: &ParsedFile, code: NoteCode) -> Vec<String> {
    let notes = file.notes.openapi.iter().flatten().filter(|note| note.code == code);
    notes
        .map(|note| format!("{} {} {}", note.line, note.place, note.detail).trim().into())
        .collect()
}

#[track_caller]
fn assert_error(file: &ParsedFile, expected: &str) {
    let errors: Vec<String> = file.errors.iter().map(ToString::to_string).collect();
    assert!(errors.len() == 1 && errors[0].contains(expected), "{errors:?} lacks {expected:?}");
}

#[test]
fn a_space_at_the_end_of_a_segment_is_kept() {
    let file = document("paths: {'/a': {get: {}}, '/a /': {get: {}}}");
    let canonical =
        |row: &EndpointRow| bailiwick_policy::path::template(&row.path).unwrap().canonical;
    assert_eq!(rows(&file).iter().map(canonical).collect::<Vec<_>>(), ["/a", "/a "]);
}

#[test]
fn the_example_maps_to_endpoints() {
    let file = parse_with(EXAMPLE, Options::default());
    let describe = |row: &EndpointRow| {
        let (name, resource) = (row.name.value().unwrap(), row.resource.value().unwrap());
        format!("{} {} {name} {resource} {}", row.method, row.path, scopes(row))
    };
    assert_eq!(
        rows(&file).iter().map(describe).collect::<Vec<_>>(),
        [
            "GET /workshop/repairs listRepairs Repairs `repairs.read`",
            "POST /workshop/repairs bookRepair Repairs `parts.reserve` and `repairs.write`",
            "GET /workshop/repairs/{id} getRepair Repairs `repairs.audit` or `repairs.read`",
            "POST /workshop/search/repairs searchRepairs Repairs `repairs.read`",
            "GET /workshop/status getStatus status no scopes",
        ]
    );
    assert!(rows(&file).iter().all(|row| row.open.is_none() && row.level.is_none()));
    assert_eq!(notes(&file, NoteCode::NotOpened), ["31 GET /status"]);
    assert_eq!(notes(&file, NoteCode::PossibleRead), ["27 POST /search/repairs"]);
    assert_eq!(notes(&file, NoteCode::BasePath), ["5 servers `/workshop`"]);
}

#[test]
fn every_encoding_and_line_ending_gives_the_same_rows_and_lines() {
    let value: serde_json::Value = serde_saphyr::from_str(EXAMPLE).unwrap();
    let json = serde_json::to_string_pretty(&value).unwrap().replace('/', "\\/");
    let expected = rows(&parse_with(EXAMPLE, Options::default()));
    for text in [EXAMPLE, json.as_str()] {
        let lines = parse_with(text, Options::default()).lines;
        let last = text.lines().nth(lines[4] as usize - 2).unwrap();
        assert!(last.contains("/status"), "{last}");
        let marked = format!("\u{feff}{text}");
        let variants: [Vec<u8>; 4] = [
            text.replace('\n', "\r\n").into_bytes(),
            marked.clone().into_bytes(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        ];
        for bytes in variants {
            let file = parse(&bytes, &Layout::default());
            assert_eq!((&rows(&file), &file.lines), (&expected, &lines));
        }
    }
    let latin = parse(b"openapi: 3.0.0\ninfo: M\xfcller\n", &Layout::default());
    assert_error(&latin, "2: document: the file is not valid UTF-8");
}

#[test]
fn swagger_2_has_a_base_path_and_security_definitions() {
    let text = "swagger: 2.0\nbasePath: /v1/\nsecurityDefinitions: {o: {}}\n\
                paths: {/a: {get: {tags: [no], security: [{o: [1.10]}]}}}";
    let file = parse_with(text, Options::default());
    assert_eq!(endpoints(&file), ["GET /v1/a"]);
    assert_eq!(rows(&file)[0].resource.value().unwrap().as_str(), "no");
    assert_eq!(scopes(&rows(&file)[0]), "`1.10`");
    assert!(notes(&file, NoteCode::SchemeUndeclared).is_empty());
}

#[test]
fn security_that_scopes_cannot_express_is_narrowed_and_reported() {
    use NoteCode::{AlternativesDropped, NoScopes, NotOpened, SchemeNotChecked, SchemeUndeclared};
    for (security, expected, code) in [
        ("[{o: [a, b]}, {o: [c]}]", "`c`", AlternativesDropped),
        ("[{o: [a, b]}, {o: [c, d]}]", "`a` and `b`", AlternativesDropped),
        ("[{o: [a]}, {key: []}]", "`a`", AlternativesDropped),
        ("[{o: [a], key: []}]", "`a`", SchemeNotChecked),
        ("[{o: [a], other: [b]}]", "`a` and `b`", SchemeUndeclared),
        ("[{}, {o: [a]}]", "`a`", NotOpened),
        ("[{key: []}]", "no scopes", NoScopes),
    ] {
        let file = document(&format!(
            "components: {{securitySchemes: {{o: {{}}, key: {{}}}}}}\n\
             paths: {{/a: {{get: {{operationId: a, tags: [A], security: {security}}}}}}}"
        ));
        let codes: Vec<_> = file.notes.openapi.iter().flatten().map(|note| note.code).collect();
        let row = &rows(&file)[0];
        assert_eq!((scopes(row).as_str(), codes, row.open), (expected, vec![code], None));
    }
}

#[test]
fn only_explicitly_anonymous_operations_are_opened() {
    let text = "openapi: 3.0.0\nsecurity: []\npaths:\n  /a: {get: {security: []}}\n  \
                /b: {get: {security: [{}]}}\n  /c: {get: {security: [{key: []}]}}\n  \
                /d: {get: {}}\n  /e: {get: {security: null}}";
    let file = parse_with(text, Options { open_anonymous: true, ..Options::default() });
    let open: Vec<_> = rows(&file).iter().map(|row| row.open).collect();
    assert_eq!(open, [Some(true), Some(true), Some(false), None, None]);
    assert_eq!(notes(&file, NoteCode::Opened), ["4 GET /a", "5 GET /b"]);
}

#[test]
fn a_read_prefix_covers_whole_segments_of_post_operations() {
    let text = "openapi: 3.0.0\npaths:\n  /search/a: {post: {}, put: {}}\n  \
                /search-config: {post: {}}\n  /z/search: {post: {}}";
    let with = |prefix: &str| {
        parse_with(text, Options { read_prefixes: vec![prefix.into()], ..Options::default() })
    };
    let file = with("/search/");
    let levels: Vec<_> = rows(&file).iter().map(|row| row.level).collect();
    assert_eq!(levels, [None, Some(Level::Read), None, None]);
    assert_eq!(notes(&file, NoteCode::ReadLevel), ["3 POST /search/a"]);
    assert_error(&with("/sea"), "--read-prefix: no POST operation");
}

#[test]
fn the_base_path_comes_from_the_nearest_first_server() {
    let with =
        |servers: &str| document(&format!("servers: {servers}\npaths: {{/a: {{get: {{}}}}}}"));
    for (servers, expected) in [
        ("[]", "GET /a"),
        ("[{url: 'https://example.com/'}]", "GET /a"),
        ("[{url: '//example.com/v1/'}, {url: /v2}]", "GET /v1/a"),
        ("[{url: 'https://{host}/{v}', variables: {v: {default: 2}}}]", "GET /2/a"),
    ] {
        assert_eq!(endpoints(&with(servers)), [expected]);
    }
    let several = with("[{url: /}, {url: /v2}]");
    assert_eq!(notes(&several, NoteCode::BasePath), ["2 servers `/`, not `/v2`"]);
    for servers in ["[{url: example.com/v1}]", "[{url: '/{tenant}'}]", "[{url: '{{base}}'}]"] {
        assert_error(&with(servers), "pass --base-path");
    }
    let nested = "openapi: 3.0.0\nservers: [{url: /root}]\n\
                  paths: {/a: {servers: [{url: /item}], get: {}, put: {servers: [{url: /own}]}}}";
    assert_eq!(endpoints(&parse_with(nested, Options::default())), ["GET /item/a", "PUT /own/a"]);
    let options = Options { base_path: Some("/".into()), ..Options::default() };
    assert_eq!(endpoints(&parse_with(nested, options)), ["GET /a", "PUT /a"]);
}

#[test]
fn resources_and_names_have_fallbacks() {
    let long = "x".repeat(101);
    let file = document(&format!(
        "paths:\n  /api/v1/{{t}}/charges: {{get: {{summary: List}}}}\n  \
         /b: {{get: {{tags: [One, Two], summary: {long}}}}}"
    ));
    assert_eq!(rows(&file)[0].name.value().unwrap().as_str(), "List");
    assert_eq!(notes(&file, NoteCode::ResourceFromPath), ["3 GET /api/v1/{t}/charges `charges`"]);
    assert_eq!(notes(&file, NoteCode::FirstTag), ["4 GET /b `One`"]);
    assert_eq!(notes(&file, NoteCode::Unnamed), ["4 GET /b"]);
}

#[test]
fn a_multi_segment_parameter_is_a_wildcard_only_at_the_end() {
    let file = document(
        "components: {parameters: {p: {name: p, in: path, x-multi-segment: true}}}\npaths:\n  \
         /a/{p}: {parameters: [$ref: '#/components/parameters/p'], get: {}}\n  \
         /b/{p}/c: {get: {parameters: [$ref: '#/paths/~1a~1%7Bp%7D/parameters/0']}}\n  \
         /c/*: {get: {}}\n  /d/{base}...{head}: {get: {}}",
    );
    let expected = ["GET /a/{p+}", "GET /b/{p}/c", "GET /c/*", "GET /d/{base}...{head}"];
    assert_eq!(endpoints(&file), expected);
    assert_eq!(notes(&file, NoteCode::SingleSegment), ["5 GET /b/{p}/c `p`"]);
    assert_eq!(
        notes(&file, NoteCode::Wildcard),
        ["4 GET /a/{p} imported as `/a/{p+}`", "6 GET /c/* imported as `/c/*`"]
    );
}

#[test]
fn whatever_is_skipped_is_reported() {
    let file = document(
        "webhooks: {paid: {post: {}}}\npaths:\n  x-note: 1\n  /a:\n    gett: {}\n    \
         GET: {securty: [], callbacks: {}, parameters: [$ref: common.yaml]}\n    \
         additionalOperations: {COPY: {}}\n  '/b#c': {get: {}}",
    );
    assert_eq!(endpoints(&file), ["GET /a", "COPY /a"]);
    let skipped = notes(&file, NoteCode::Skipped);
    let expected = ["`paid`", "`gett`", "common.yaml", "`callbacks`", "`securty`", "GET /b#c"];
    assert_eq!(skipped.len(), expected.len(), "{skipped:?}");
    assert!(skipped.iter().zip(expected).all(|(note, part)| note.contains(part)), "{skipped:?}");
}

#[test]
fn operations_for_the_same_requests_must_have_the_same_access() {
    let with = |security: &str| {
        document(&format!(
            "paths:\n  /a/{{x}}: {{get: {{}}}}\n  /a/{{y}}: {{get: {{security: {security}}}}}"
        ))
    };
    assert_eq!(endpoints(&with("null")), ["GET /a/{x}"]);
    assert_eq!(notes(&with("null"), NoteCode::Duplicate), ["4 GET /a/{y} `GET /a/{x}`"]);
    assert_error(&with("[{o: [a]}]"), "4: GET /a/{y}: matches the same requests as `GET /a/{x}`");
}

#[test]
fn only_local_references_are_followed() {
    let with = |item: &str| {
        document(&format!(
            "components: {{pathItems: {{a: {{get: {{}}}}, b: {{$ref: '#/paths/~1a'}}}}, \
             schemas: {{c: {{}}}}}}\npaths: {{/a: {item}}}"
        ))
    };
    assert_eq!(
        endpoints(&with("{$ref: '#/components/pathItems/a', put: {}}")),
        ["PUT /a", "GET /a"]
    );
    for (item, expected) in [
        ("{$ref: '#/components/pathItems/b'}", "2: /a: `$ref: #/paths/~1a` is cyclic"),
        ("{$ref: '#/components/pathItems/z'}", "has no target"),
        ("{$ref: '#/components/schemas/c'}", "does not read"),
        ("{$ref: '#'}", "must be a JSON Pointer"),
        ("{$ref: 'https://example.invalid/a.yaml'}", "never reads"),
        ("{get: {$ref: ./a.yaml}}", "3: GET /a: `$ref: ./a.yaml` refers to another file"),
    ] {
        assert_error(&with(item), expected);
    }
}

#[test]
fn invalid_documents_are_rejected_with_a_line() {
    for (text, expected) in [
        (" \n", "the file is empty"),
        ("method,path\nGET,/a\n", "not an OpenAPI document"),
        ("[1]", "not an OpenAPI document"),
        ("a: 1\nopenapi: 4.0.0", "2: document: unsupported version `openapi: 4.0.0`"),
        ("openapi: 3.0.0", "has no operations"),
        ("{\"openapi\": \"3.0.0\",\n\"paths\": {", "2: document: the JSON ends unexpectedly"),
        ("{\"openapi\": \"3.0.0\"} x", "invalid JSON"),
        ("{\"security\": [],\n\"security\": []}", "duplicate key `security` on lines 1 and 2"),
        ("openapi: 3.0.0\nopenapi: 3.0.0", "2: document: invalid YAML: duplicate key"),
        ("openapi: 3.0.0\npaths: {a: {}}", "2: a: a path must start with `/`"),
        ("openapi: 3.0.0\npaths:\n  /a:\n    get:", "4: GET /a: an operation must be an object"),
        ("openapi: 3.0.0\nsecurity:\n  -", "a security requirement must be an object"),
        ("openapi: 3.0.0\nsecurity: [{o: a}]", "the scopes of `o` must be a list"),
        ("openapi: 3.0.0\nsecurity: {}", "`security` must be a list"),
    ] {
        assert_error(&parse_with(text, Options::default()), expected);
    }
}

#[test]
fn size_nesting_and_expansion_are_bounded() {
    assert_error(
        &parse(&vec![0; DOCUMENT_BYTES_MAX + 1], &Layout::default()),
        "larger than 64 MiB",
    );

    let nested = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    assert_error(&document(&format!("info: {nested}")), "2: document: ");
    let json = format!(r#"{{"openapi": "3.0.0", "paths": {nested}}}"#);
    assert_error(&parse_with(&json, Options::default()), "`paths` must be an object");

    let mut bomb = format!("a0: &a0 {}\n", "x".repeat(100_000));
    for level in 1..10 {
        let aliases = vec![format!("*a{}", level - 1); 9].join(", ");
        bomb.push_str(&format!("a{level}: &a{level} [{aliases}]\n"));
    }
    assert_error(&document(&bomb), "with its aliases expanded");

    let references: String =
        (0..100).map(|n| format!("  /{n}: {{$ref: '#/paths/~1a'}}\n")).collect();
    let large = "x".repeat(1 << 20);
    let text = format!("paths:\n{references}  /a: {{get: {{summary: {large}}}}}");
    assert_error(&document(&text), "too many values");
}

#[test]
fn rows_and_notes_cannot_multiply_a_long_path() {
    let path = format!("/{}", "a".repeat(4_000));
    let fields: Vec<String> = (0..20_000).map(|n| format!(r#""M{n}": {{}}"#)).collect();
    let fields = format!("{{{}}}", fields.join(","));
    for item in [format!(r#"{{"additionalOperations": {fields}}}"#), fields] {
        let json = format!(r#"{{"openapi": "3.2.0", "paths": {{"{path}": {item}}}}}"#);
        assert_error(&parse_with(&json, Options::default()), "too many values");
    }
}

proptest! {
    #[test]
    fn a_damaged_document_gives_rows_or_errors(
        start in 0..EXAMPLE.len(),
        length in 0..40_usize,
        inserted in "[ -~\n]{0,4}",
    ) {
        let rest = &EXAMPLE[(start + length).min(EXAMPLE.len())..];
        let text = format!("{}{inserted}{rest}", &EXAMPLE[..start]);
        let file = parse_with(&text, Options::default());
        prop_assert!(!file.errors.is_empty() || file.notes.rows > 0);
        prop_assert_eq!(file.rows.len(), file.operations.len());
    }
}
