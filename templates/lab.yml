# For GitLab: include this file and extend .udrbd-lab (docs/testing-your-software.md).
.udrbd-lab:
  image: node:26
  variables:
    # What npm can install: a package made by 'npm pack', or a folder with a clone in which 'npm run setup' was run.
    # A package that was renamed to udrbd.tgz is found, too.
    UDRBD_PACKAGE: udrbd-0.3.0.tgz
    LAB_COMMAND: udrbd lab status --check
    LAB_HOSTS: 2
    # More words for 'udrbd lab run'.
    LAB_OPTIONS: ''
  before_script:
    - case "$UDRBD_PACKAGE" in udrbd-*.tgz) test -e "$UDRBD_PACKAGE" || UDRBD_PACKAGE=udrbd.tgz ;; esac
    - npm install --global --silent "$UDRBD_PACKAGE"
  script:
    - udrbd lab run --hosts "$LAB_HOSTS" $LAB_OPTIONS --artifacts udrbd-lab -- sh -ec "$LAB_COMMAND"
  artifacts:
    when: on_failure
    paths:
      - udrbd-lab/
