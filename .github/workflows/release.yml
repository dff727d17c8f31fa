# Publishes the release that a tag such as v1.2.3 names. Each registry is used only if its repository variable is set;
# CONTRIBUTING.md lists the variables and secrets. This workflow passes actionlint, but has never run on GitHub.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  TAG: ${{ github.ref_name }}

jobs:
  ci:
    uses: ./.github/workflows/ci.yml
    with:
      arguments: --full

  build:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - name: Compare the tag with the version
        run: |
          version=$(jq -r .version package.json)
          [[ $TAG == "v$version" ]] || { echo "The tag is $TAG, but package.json has the version $version."; exit 1; }
      # Helm names its target after the chart, with the version as the tag.
      - name: Keep the chart from replacing the image
        env:
          IMAGE: ${{ vars.IMAGE }}
          CHART_REGISTRY: ${{ vars.CHART_REGISTRY }}
        run: |
          chart=${CHART_REGISTRY%/}/slotcast
          [[ ${chart,,} != "${IMAGE,,}" ]] ||
            { echo "The chart and the image would both be $IMAGE. Give CHART_REGISTRY a path of its own."; exit 1; }
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v5
        with:
          go-version-file: clients/go/go.mod
          cache: false
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      - run: .github/install-maven
      - uses: azure/setup-helm@v4
      - run: npm ci --no-audit --no-fund
      - env:
          ADDRESS: ${{ vars.PUBLIC_ADDRESS }}
        run: npm run release -- ${ADDRESS:+--address "$ADDRESS"}
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: dist/release
          if-no-files-found: error

  # The registries have a job each, so that one that has failed can be run again without the others.
  github:
    needs: [ci, build]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: dist/release
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          version=${TAG#v}
          awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md >dist/notes.md
          archive=slotcast-release-$version.tar.gz
          cd dist
          tar -czf "$archive" release
          files=("$archive")
          for file in release/npm/*.tgz release/python/*.whl; do
            cp "$file" .
            files+=("${file##*/}")
          done
          sha256sum "${files[@]}" >SHA256SUMS
          gh release create "$TAG" --verify-tag --title "Slotcast $version" --notes-file notes.md "${files[@]}" SHA256SUMS

  # npm uses trusted publishing where the registry offers it, and NPM_TOKEN elsewhere.
  npm:
    if: vars.NPM_REGISTRY != ''
    needs: [ci, build]
    runs-on: ubuntu-latest
    permissions:
      contents: read
      id-token: write
    strategy:
      fail-fast: false
      matrix:
        package: [slotcast, slotcast-client]
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          registry-url: ${{ vars.NPM_REGISTRY }}
      - env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
          PACKAGE: ${{ matrix.package }}
        run: npm publish "./npm/$PACKAGE-${TAG#v}.tgz"

  python:
    if: vars.PYPI_UPLOAD_URL != ''
    needs: [ci, build]
    runs-on: ubuntu-latest
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - env:
          TWINE_REPOSITORY_URL: ${{ vars.PYPI_UPLOAD_URL }}
          TWINE_USERNAME: __token__
          TWINE_PASSWORD: ${{ secrets.PYPI_TOKEN }}
        run: pipx run twine upload --non-interactive python/*.whl

  maven:
    if: vars.MAVEN_URL != ''
    needs: [ci, build]
    runs-on: ubuntu-latest
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
          server-id: release
          server-username: MAVEN_USERNAME
          server-password: MAVEN_PASSWORD
      - env:
          MAVEN_URL: ${{ vars.MAVEN_URL }}
          MAVEN_USERNAME: ${{ secrets.MAVEN_USERNAME }}
          MAVEN_PASSWORD: ${{ secrets.MAVEN_PASSWORD }}
        run: |
          for pom in maven/io/slotcast/*/*/*.pom; do
            base=${pom%.pom}
            files=("-Dfile=$pom")
            if [[ -e $base.jar ]]; then files=("-Dfile=$base.jar" "-Dsources=$base-sources.jar"); fi
            mvn --batch-mode org.apache.maven.plugins:maven-deploy-plugin:3.2.0:deploy-file \
              -DrepositoryId=release "-Durl=$MAVEN_URL" "-DpomFile=$pom" "${files[@]}"
          done

  # Go finds the module ADDRESS/go/slotcast by the tag go/slotcast/VERSION. The tagged commit is on no branch.
  go:
    if: vars.PUBLIC_ADDRESS != ''
    needs: [ci, build]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: ${{ runner.temp }}/release
      - run: |
          find "$RUNNER_TEMP/release/go/proxy" -name "$TAG.zip" -exec unzip -q {} -d "$RUNNER_TEMP/module" ';'
          module=$(find "$RUNNER_TEMP/module" -type d -name "slotcast@$TAG")
          git switch --orphan go-module
          mkdir go
          mv "$module" go/slotcast
          git add go
          git -c user.name="$GITHUB_ACTOR" -c user.email="$GITHUB_ACTOR@users.noreply.github.com" \
            commit -m "chore: the Go module of $TAG"
          git push origin "HEAD:refs/tags/go/slotcast/$TAG"

  image:
    if: vars.IMAGE != ''
    needs: [ci, build]
    runs-on: ubuntu-latest
    env:
      IMAGE: ${{ vars.IMAGE }}
    steps:
      - uses: actions/checkout@v4
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - env:
          USERNAME: ${{ secrets.REGISTRY_USERNAME }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: docker login "${IMAGE%%/*}" --username "$USERNAME" --password-stdin <<<"$PASSWORD"
      - run: docker buildx build --platform linux/amd64,linux/arm64 --file cluster/Dockerfile --tag "$IMAGE:${TAG#v}" --push .

  chart:
    if: vars.CHART_REGISTRY != ''
    needs: [ci, build]
    runs-on: ubuntu-latest
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - uses: azure/setup-helm@v4
      - env:
          REGISTRY: ${{ vars.CHART_REGISTRY }}
          USERNAME: ${{ secrets.REGISTRY_USERNAME }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          helm registry login "${REGISTRY%%/*}" --username "$USERNAME" --password-stdin <<<"$PASSWORD"
          helm push "helm/slotcast-${TAG#v}.tgz" "oci://$REGISTRY"
