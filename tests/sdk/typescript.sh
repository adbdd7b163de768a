# shellcheck shell=bash
# Sourced after scripts/lib/common.sh: builds, lints, tests and measures the TypeScript package.
# shellcheck disable=SC2154 # scripts/lib/common.sh sets `top`.

# Installs the versions that package.json names, and sets `typescript_modules` to their directory.
typescript_tools() {
    local installed packages
    need_commands jq:jq
    need_node
    mapfile -t packages < <(jq -r '.devDependencies | to_entries[] | "\(.key)@\(.value)"' \
        "$top/sdk/typescript/package.json")
    need_pinned npm_install typescript-sdk "${packages[@]}"
    typescript_modules="$installed/node_modules"
}

# typescript_in_copy COMMAND…: runs a command in a temporary copy of the package's sources.
typescript_in_copy() (
    typescript_tools
    copy=$(mktemp -d)
    trap 'rm -rf "$copy"' EXIT
    cp -r "$top"/sdk/typescript/{package.json,tsconfig*.json,README.md,LICENSE-UNICODE,src} \
        "$top/LICENSE" "$copy"
    ln -s "$typescript_modules" "$copy/node_modules"
    cd "$copy" && PATH="$typescript_modules/.bin:$PATH" "$@"
)

# typescript_build OUTDIR: writes bailiwick-VERSION.tgz.
typescript_build() {
    mkdir -p "$1"
    typescript_in_copy typescript_pack "$(realpath "$1")"
}

# Compiles explicitly, because npm may be configured to ignore the `prepack` script.
typescript_pack() {
    npm run --silent prepack &&
        npm pack --ignore-scripts --loglevel error --no-update-notifier --pack-destination "$1" >/dev/null
}

typescript_lint() {
    need_script_linters
    (cd "$top" && biome ci --error-on-warnings --colors off sdk/typescript tests/compat)
    typescript_in_copy tsc --noEmit
}

# typescript_install WORKDIR: installs the built package in WORKDIR/app, and compiles the tests
# there against its declarations.
typescript_install() {
    local app="$1/app" program
    typescript_tools
    rm -rf "$app" "$1/node_modules"
    typescript_build "$app"
    echo '{"private": true, "type": "module"}' >"$app/package.json"

    (cd "$app" && npm install --offline --legacy-peer-deps --loglevel error --ignore-scripts --no-audit \
        --no-fund --no-update-notifier --no-package-lock ./bailiwick-*.tgz >/dev/null)
    cp -r "$top"/sdk/typescript/{tsconfig.json,test} "$app"
    for program in "$top"/tests/compat/*/sdk/program.test.ts; do
        cp "$program" "$app/test/$(basename "${program%/sdk/*}").test.ts"
    done

    # The main entry point must load without the optional peers, which the link then provides.
    (cd "$app" && node --input-type module --eval 'import "bailiwick"')
    ln -s "$typescript_modules" "$1/node_modules"
    "$typescript_modules/.bin/tsc" --project "$app/test"
}

# typescript_test WORKDIR
typescript_test() {
    typescript_install "$1/typescript"
    node --test --test-reporter spec "$1"/typescript/app/test/dist/*.test.js
}

# typescript_bench WORKDIR
typescript_bench() {
    typescript_install "$1/typescript"
    node "$1/typescript/app/test/dist/bench.js"
}
