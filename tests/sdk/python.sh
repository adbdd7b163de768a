# shellcheck shell=bash
# Sourced after scripts/lib/common.sh: builds, lints, tests and measures the package in sdk/python.

# Sets `python_build_tools` to a virtual environment that can build the package.
need_python_build_tools() {
    local installed
    need_commands python3:python3
    need_pinned pip_install sdk-python-build hatchling==1.33.0
    python_build_tools=$installed
}

# Sets `python_libraries` to a virtual environment with the dependencies of the package, its tests
# and the example.
python_tools() {
    local installed
    need_commands git:git
    need_python_build_tools
    need_pinned pip_install sdk-python anyio==4.17.0 fastapi==0.171.0 gevent==26.9.0 \
        gunicorn==27.0.1 hatchling==1.33.0 httpx==0.29.0 jinja2==3.1.6 'psycopg[binary]==3.3.11' \
        pytest==9.2.0 python-multipart==0.0.38 sqlalchemy==2.1.11 trio==0.35.0 uvicorn==0.59.1
    python_libraries=$installed
}

# python_build OUTDIR
python_build() {
    local out
    out=$(realpath -m "$1")
    need_python_build_tools
    (cd sdk/python && "$python_build_tools/bin/hatchling" build --directory "$out" >/dev/null)
}

python_lint() {
    local sources=(sdk/python examples/back-office)
    need_script_linters
    python_tools

    ruff check --quiet --no-cache "${sources[@]}" tests/compat
    ruff format --quiet --no-cache --diff "${sources[@]}"
    MYPYPATH=sdk/python/src mypy --no-error-summary --cache-dir "$CARGO_TARGET_DIR/mypy-sdk" \
        --python-executable "$python_libraries/bin/python" "${sources[@]}"
}

# python_install DIRECTORY REQUIREMENT: creates a virtual environment with the package. It shares
# the pinned dependencies, so pip verifies the package's requirements without any download.
python_install() {
    local environment=$1 requirement=$2 site
    python3 -m venv --without-pip "$environment"
    site=$(cd "$python_libraries" && echo lib/python*/site-packages)
    echo "$python_libraries/$site" >"$environment/$site/libraries.pth"
    "$environment/bin/python" -m pip install -qq --disable-pip-version-check --no-cache-dir \
        --no-index --no-build-isolation --no-compile "$requirement"
}

# python_install_wheel WORKDIR: installs the built wheel and all its extras into WORKDIR/wheel.
python_install_wheel() {
    python_tools
    python_build "$1/dist"
    python_install "$1/wheel" "bailiwick[fastapi,pytest,sqlalchemy] @ file://$(echo "$1"/dist/*.whl)"
}

# python_test WORKDIR
python_test() {
    local work=$1
    python_install_wheel "$work"

    # A copy of the working tree stands in for the repository, which may lack the latest edits.
    mkdir -p "$work/repository/sdk" "$work/repository/examples"
    cp -r sdk/python "$work/repository/sdk"
    cp -r examples/back-office examples/refunds.yaml "$work/repository/examples"
    (
        cd "$work/repository" || exit
        git init --quiet --initial-branch main
        git add sdk
        git -c user.name=test -c user.email=test@example.invalid -c commit.gpgsign=false \
            commit --quiet --message 'Add the package'
    )
    python_install "$work/git" "git+file://$work/repository#subdirectory=sdk/python"
    diff --recursive --exclude __pycache__ "$work"/{wheel,git}/lib/python*/site-packages/bailiwick

    "$work/wheel/bin/python" -m pytest --quiet --basetemp "$work/tmp" "$work/repository/sdk/python"
    "$work/git/bin/python" -m pytest --quiet --basetemp "$work/tmp" \
        "$work/repository/examples/back-office"
    "$work/wheel/bin/python" -m pytest --quiet --basetemp "$work/tmp" -p no:cacheprovider \
        --import-mode importlib tests/compat/*/sdk
}

# python_bench WORKDIR
python_bench() {
    python_install_wheel "$1"
    "$1/wheel/bin/python" sdk/python/bench.py
}
