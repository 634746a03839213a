#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# shellcheck source=bindings/common.sh
. ../common.sh
brief=(-XX:+UseSerialGC -XX:TieredStopAtLevel=1) # for programs that end soon
export JAVA_HOME=$LEAT_TOOLCHAIN MAVEN_OPTS="${MAVEN_OPTS:-} ${brief[*]}"
java=("$JAVA_HOME/bin/java" --enable-native-access=ALL-UNNAMED)
tools=${XDG_CACHE_HOME:-$HOME/.cache}/leat/java-tools-$(cksum <pom.xml | cut -d' ' -f1)

maven() { mvn --batch-mode --quiet "$@"; }

step_build() {
  local classes=$LEAT_OUT/classes
  if [ ! -d "$tools" ]; then
    maven -Pdev dependency:copy-dependencies -DoutputDirectory="$tools.$$"
    mv "$tools.$$" "$tools"
  fi
  "$JAVA_HOME/bin/javac" "${brief[@]/#/-J}" --release 25 -Xlint:all,-path -Xdoclint:all/protected,-missing -Werror \
    -proc:none -cp "$tools/*" -d "$classes" src/main/java/leat/*.java src/test/java/{.,leat,leat/driver}/*.java examples/*.java
  launcher "$LEAT_OUT/java" "${java[@]}" "${brief[@]}" -cp "$classes"
  launcher "$LEAT_OUT/bank" "$LEAT_OUT/java" Bank
  launcher "$LEAT_OUT/tally" "$LEAT_OUT/java" Tally
  launcher "$LEAT_OUT/junit" "${java[@]}" "${brief[@]}" -cp "$classes:$tools/*" org.junit.platform.console.ConsoleLauncher \
    execute --disable-banner --disable-ansi-colors --fail-if-no-tests --select-class
  # With a small young generation, the process grows only if it leaks.
  launcher "$LEAT_OUT/driver" "${java[@]}" -XX:+UseSerialGC -Xmn4m -cp "$classes" leat.driver.Driver
}

step_lint() {
  "${java[@]}" "${brief[@]}" -cp "$tools/*" com.puppycrawl.tools.checkstyle.Main -c checkstyle.xml -x module-info src examples
}

step_test() { "$LEAT_OUT/junit" leat.ClientIT -c leat.LibraryIT -c leat.SegmentIT -c leat.BufferIT; }

step_service() { "$LEAT_OUT/junit" leat.ServiceIT -c ExchangeTest; }

install_package() {
  cp -r . "$LEAT_SCRATCH/source"
  maven -f "$LEAT_SCRATCH/source" package
  mv "$LEAT_SCRATCH"/source/target/leat-*.jar "$1/leat.jar"
  cp "$2" "$1/Hello.java"
  launcher "$1/example" "${java[0]}" --enable-native-access=leat -p "$1/leat.jar" --add-modules leat "$1/Hello.java"
}

# The project takes its dependency from docs/develop/java.md. The user's own Maven repository stays as it is.
install_git() {
  local repository=-Dmaven.repo.local=${tools%/*}/maven
  rm -rf "${tools%/*}/maven/leat"
  git clone --quiet "$3" "$1/clone"
  maven "$repository" -f "$1/clone/bindings/java" install
  rm -rf "$1/clone"
  install -D "$2" "$1/src/main/java/Hello.java"
  {
    echo '<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>a</artifactId><version>1</version>'
    sed -n '/<properties>/,/<\/properties>/p; /^  <build>/,/<\/build>/p' pom.xml
    echo "<dependencies>$(sed -n '/<dependency>/,/<\/dependency>/p' ../../docs/develop/java.md)</dependencies></project>"
  } >"$1/pom.xml"
  maven "$repository" -f "$1" compile dependency:copy-dependencies
  launcher "$1/example" "${java[@]}" -cp "$1/target/classes:$1/target/dependency/*" Hello
}

step "$@"
